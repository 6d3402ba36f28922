"""Answers the requests of the failover table."""

import sys
import threading
import time
from collections.abc import Callable

from locker import Locker

# In seconds.
LEASE = 10
HELD_LEASE = 30
RENEWAL_RETRY = 1  # the pause after a renewal that failed

Lockers = Callable[[str, float], Locker]


def _renew(locker: Locker) -> None:
    renewed = True
    while True:
        time.sleep(HELD_LEASE / 3 if renewed else RENEWAL_RETRY)
        try:
            renewed = locker.extend()
        except Exception as err:  # noqa: BLE001 - of any kind, while no node answers
            print("not renewed:", repr(err), file=sys.stderr)
            renewed = False


def _hold(locker: Locker) -> bool:
    """Takes a lock, and renews it until the program ends."""
    locked = locker.try_lock()
    if locked:
        threading.Thread(target=_renew, args=(locker,), daemon=True).start()
    return locked


def failover(connect: Callable[[], Lockers]) -> None:
    trying = connect()
    for line in sys.stdin:
        request, name = line.split()
        try:
            if request == "hold":
                locked = _hold(connect()(name, HELD_LEASE))
            else:
                locked = trying(name, LEASE).try_lock()
            print("locked" if locked else "failed refused", flush=True)
        except Exception as err:  # noqa: BLE001 - the test prints it
            print("failed", type(err).__name__, *str(err).split(), flush=True)
