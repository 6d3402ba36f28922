"""The exit and the forks of a program with locks."""

import signal
import subprocess
import sys
from collections.abc import Callable

import pytest


@pytest.fixture
def program(address, name):
    start = f"""
import asyncio, atexit, contextlib, gc, os, signal, sys, threading, time
import redis, redis.asyncio, redfence, redfence.asyncio
address = {address}
name, client = {name!r}, redis.Redis(**{address})
locks = redfence.Locks(client)
lock, task_lock = locks.mutex(name), redfence.asyncio.Locks(redis.asyncio.Redis(**{address})).mutex(name)
def rows():
    with lock.hold():
        yield
"""

    def run(code, status=0):
        done = subprocess.run([sys.executable, "-B", "-c", start + code], capture_output=True, text=True, timeout=25, check=False)
        assert (done.returncode, done.stderr) == (status, "")

    return run


HELD = {
    "generator": "reader = rows(); next(reader)",
    "dropped context manager": "lock.hold().__enter__(); gc.collect()",
    "open wait": """
lock.acquire()
threading.Thread(target=lock.acquire, daemon=True).start()
while "waited-ms" not in str(client.execute_command("LOCK.INFO", name)): pass""",
    "asyncio.run": "asyncio.run(contextlib.AsyncExitStack().enter_async_context(task_lock.hold()))",
    "closed loop": "loop = asyncio.new_event_loop(); loop.run_until_complete(task_lock.acquire()); loop.close(); gc.collect()",
}
RELEASED = {
    "atexit": "atexit.register(lock.release, lock.acquire())",
    "SIGTERM handler": "signal.signal(signal.SIGTERM, lambda *_: sys.exit())\nwith lock: signal.raise_signal(signal.SIGTERM)",
}


@pytest.mark.parametrize("case", HELD | RELEASED)
def test_the_exit_releases_only_what_the_program_does(program, server, name, case):
    program((HELD | RELEASED)[case])
    assert server.exists(name) == (case in HELD)


def test_sigterm_leaves_the_lease(program, server, name):
    program("with lock: signal.raise_signal(signal.SIGTERM)", -signal.SIGTERM)
    assert server.pttl(name) > 0


@pytest.mark.parametrize("preload", ["", "with lock: client.ping()"])
def test_gevent_may_patch_a_forked_worker_after_the_import(program, preload):
    program(f"""
import warnings; warnings.simplefilter("ignore")
{preload}
if os.fork() == 0:
    import gevent.monkey; gevent.monkey.patch_all()
    def work():
        with lock.hold(10): return client.ping()
    os._exit(not all(job.value for job in gevent.joinall([gevent.spawn(work) for _ in range(5)])) or not work())
assert os.wait()[1] == 0
""")


def test_a_short_sleep_ends(program):
    program("""
wake = lock.driver.signal()
for _ in range(1000):
    wake.set()
    for seconds in 1, 1e-7: redfence._threads._run(wake.wait_for(seconds))
""")


def test_a_wait_works_with_descriptors_above_1023(program):
    program("""
import resource; resource.setrlimit(resource.RLIMIT_NOFILE, (2048, 2048))
files = [os.dup(1) for _ in range(1024)]
client.execute_command("LOCK.ACQUIRE", name, "rival", 200)
with lock: pass
""")


def test_a_child_has_its_own_locks_and_does_not_release_its_parents(program):
    program("""
import warnings; warnings.simplefilter("ignore", DeprecationWarning)  # of a fork with threads
with lock:
    if os.fork() == 0:
        with locks.mutex(name + "child"), contextlib.suppress(redfence.LockHeld):
            lock.acquire(wait=0.05)
            sys.exit("the child has its parent's lock")
        sys.exit()
    assert os.wait()[1] == 0
""")


def test_a_child_does_not_renew_its_parents_lock(program):
    program("""
import warnings; warnings.simplefilter("ignore", DeprecationWarning)
grant = locks.mutex(name, ttl=0.5).acquire()
if os.fork() == 0:
    with lock.hold(10):
        assert not grant.held
""")


def test_a_child_has_its_own_client_name(program):
    program("""
import warnings; warnings.simplefilter("ignore", DeprecationWarning)
with lock:
    if os.fork() == 0:
        with locks.mutex(name + "child"):
            assert f":{os.getpid()}'" in str(client.execute_command("LOCK.INFO", name + "child"))
        sys.exit()
    assert os.wait()[1] == 0
""")


KINDS = ["mutex(name)", "multi([name, name + '2'])", "rwlock(name).read", "semaphore(name, 2)"]
FORK = """
import warnings; warnings.simplefilter("ignore", DeprecationWarning)
def connections():
    return {row["id"] for row in client.client_list() if row["name"].endswith(f":{os.getpid()}")}
def fork(grant):
    before = connections()
    if os.fork() == 0:
        signal.alarm(20)  # a failure leaves no process
        assert not grant.held
        with contextlib.suppress(redfence.LockLost):
            grant.check()
            sys.exit("the check has passed in the child")
        with locks.mutex(name + "child") as own:
            own.check()
        sys.exit()  # it leaves the parent's block
    assert os.wait()[1] == 0
    grant.check()
    return before
"""


@pytest.mark.parametrize("kind", KINDS)
def test_a_child_does_not_hold_its_parents_grant(program: Callable[[str], None], kind: str) -> None:
    program(f"""{FORK}
with (lock := locks.{kind}) as grant:
    before = fork(grant)
    assert lock.locked() and connections() == before
""")


@pytest.mark.parametrize("kind", KINDS)
def test_a_child_does_not_hold_the_grant_of_its_parents_task(program: Callable[[str], None], kind: str) -> None:
    program(f"""{FORK}
task_locks = redfence.asyncio.Locks(redis.asyncio.Redis(**address))
async def own_lock():
    async with task_locks.mutex(name + "child") as own:
        own.check()
async def main():
    try:
        async with (lock := task_locks.{kind}) as grant:
            before = fork(grant)
            assert await lock.locked() and connections() == before
    except SystemExit as end:  # asyncio can't return to the parent's loop in a child
        asyncio.run(own_lock())
        gc.collect()
        os._exit(bool(end.code))
asyncio.run(main())
""")


def test_a_grant_is_held_only_while_its_event_loop_runs(program: Callable[[str], None]) -> None:
    program("""
async def check():
    grant.check()
with asyncio.Runner() as runner:
    grant = runner.run(task_lock.acquire())
    assert not grant.held
    runner.run(check())
with contextlib.suppress(redfence.LockLost):
    grant.check()
    sys.exit("the check has passed after the end of the loop")
""")
