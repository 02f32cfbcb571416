"""The threads of a daemon."""

import os
import traceback
from collections.abc import Callable


def for_ever(work: Callable[[], None]) -> None:
    """Repeats it. An exception ends the program, because the other threads would continue with old results."""
    try:
        while True:
            work()
    finally:
        traceback.print_exc()
        os._exit(1)
