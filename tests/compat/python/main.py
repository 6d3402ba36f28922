"""Drives the Python lock libraries, as their users would, against servers that are
named on the command line. ../README.md says what it prints and what each case asks.
"""

import faulthandler
import logging
import sys
from importlib.metadata import version

from cases import CASES, Cases
from failover import failover
from libraries import LIBRARIES
from loop import loop
from probe import Probe
from steps import steps
from subscription_cases import SubscriptionCases

PROGRAM_LIMIT = 150  # seconds; then it ends and tells where each thread was


def versions(packages):
    library, *driver = packages
    return " on ".join([version(library)] + [f"{d} {version(d)}" for d in driver])


def outcome(cases, case, none):
    """How a case ended: "ok", "none" or "FAIL ..."."""
    if case in none:
        return "none"
    try:
        getattr(cases, case)()
        return "ok"
    except Exception as err:
        return f"FAIL {type(err).__name__}: {err}".replace("\n", " ")


def main(args):
    # What a library logs about a refusal or a dead master is no news.
    logging.disable(logging.CRITICAL)
    if args[3:] == ["loop"]:
        loop(args[0], args[1].split(","), args[2].split(","))
        return 0
    if args[3:] == ["steps"]:
        steps(LIBRARIES[args[0]].open(args[1].split(",")), args[2])
        return 0
    if args[1:2] == ["failover"]:
        failover(lambda: LIBRARIES[args[0]].find(args[2], args[3].split(","), tuned=args[4] == "tuned"))
        return 0
    if len(args) not in (3, 5) or args[0] not in LIBRARIES:
        print("usage: main.py LIBRARY ADDRESS[,ADDRESS...] PREFIX [MODE ADDRESS,ADDRESS,ADDRESS]", file=sys.stderr)
        return 2
    faulthandler.dump_traceback_later(PROGRAM_LIMIT, exit=True)
    library, addresses, prefix, *finding = LIBRARIES[args[0]], args[1].split(","), *args[2:]
    print("version", versions(library.packages))
    if finding:
        locker = library.find(finding[0], finding[1].split(","), tuned=False)
    else:
        locker = library.open(addresses)
    cases = (SubscriptionCases if library.subscription else Cases)(library, locker, addresses, Probe(addresses), prefix)
    failed = 0
    for case in CASES:
        result = outcome(cases, case, library.none)
        print(case, result, flush=True)
        if result.startswith("FAIL"):
            failed = 1
    return failed


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
