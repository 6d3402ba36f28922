"""The package's clock. On Linux and macOS, time.monotonic stops while the host is suspended, and a lease would outlast the cluster's."""

import sys
import time

CLOCK_CHECK = 1.0  # timers stop too, so those of a lease read the clock after so many seconds


def monotonic() -> float:
    """Return the seconds of a clock that counts a suspend, and ignores steps of the wall clock."""
    if sys.platform == "linux":
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    if sys.platform == "darwin":
        return time.clock_gettime(time.CLOCK_MONOTONIC_RAW)
    return time.monotonic()
