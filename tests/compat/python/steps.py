"""Acquires, extends and releases one lock on request, and prints the result and the times of each call."""

import sys
import time


def steps(lockers, name):
    for line in sys.stdin:
        request, *args = line.split()
        if request == "acquire":
            locker = lockers(name + "".join(args[1:]), int(args[0]) / 1000)
        start, ok = time.time(), False
        try:
            ok = {"acquire": locker.try_lock, "extend": locker.extend, "release": locker.unlock}[request]()
        except Exception as err:
            print(request, repr(err), file=sys.stderr)
        print("true" if ok else "false", int(start * 1000), int(time.time() * 1000), flush=True)
