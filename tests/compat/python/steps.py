"""Acquires and releases one lock on request, and prints the result and the times of each call."""

import sys
import time


def steps(lockers, name):
    for line in sys.stdin:
        request, *lease = line.split()
        if request == "acquire":
            locker = lockers(name, int(lease[0]) / 1000)
        start = time.time()
        ok = locker.try_lock() if request == "acquire" else locker.unlock()
        print("true" if ok else "false", int(start * 1000), int(time.time() * 1000), flush=True)
