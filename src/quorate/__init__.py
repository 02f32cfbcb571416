"""Quorate: a highly available OpenStack control plane from one cluster file, and the evidence that it works."""

import sys

from quorate.moved import Finder

__version__ = "0.1.0"

sys.meta_path.insert(0, Finder())
