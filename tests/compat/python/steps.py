"""Acquires, extends and releases one lock on request, and prints the result and the times of each call."""

import sys
import time


def steps(lockers, name):
    for line in sys.stdin:
        request, *args = line.split()
        if args:
            lease = int(args[0]) / 1000
            locker = lockers(name + "".join(args[1:]), int(lease) if lease.is_integer() else lease)  # some take only whole seconds
        start, ok = time.time(), False
        try:
            result = {"acquire": locker.try_lock, "wait": locker.lock, "extend": locker.extend, "release": locker.unlock}[request]()
            ok = result or request == "wait"
            note = "untold" if result is None and request == "release" else ""
        except Exception as err:
            note = repr(err)
        print("true" if ok else "false", int(start * 1000), int(time.time() * 1000), *note.split(), flush=True)
