"""The size of controllers, from what their kernels report."""

import pytest

from quorate.converge import sizes

KIB_OF_16_GIB = 16_303_428
"""`MemTotal` of a host with that much installed."""


@pytest.mark.parametrize(
    ("cores", "steps", "size"),
    [("0", 1, 1), ("0-63", 1, 1), ("0-3", 16, 1), ("0-7", 2, 2), ("0-2,4,8-15", 4, 3), ("0-127", 32, 4)],
)
def test_the_scarcer_of_cores_and_memory_decides(cores: str, steps: int, size: int) -> None:
    assert sizes.size(f"{cores}\nMemTotal:    {steps * KIB_OF_16_GIB} kB\nMemFree: 5 kB\n") == size
