"""Lets idle threads of Neutron's API wake once a minute. By default, up to a dozen per process wake every second."""

from quorate.node.patches.targets import sets

SECONDS = sets("futurist._thread", "ThreadWorker.MAX_IDLE_FOR", to=60)
