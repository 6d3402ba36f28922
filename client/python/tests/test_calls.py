"""The ways to take a lock other than a block of hold()."""

import contextlib
import functools
from concurrent.futures import ThreadPoolExecutor

import pytest
from helpers import queued, token_of, until

from redfence import LockError, LockHeld, LockLost, Locks


def test_a_thread_releases_only_its_own_grant(server, name):
    lock = Locks(server).mutex(name)
    grant = lock.acquire()
    with ThreadPoolExecutor(1) as other:
        assert "has not acquired" in str(other.submit(lock.release).exception())
        assert isinstance(other.submit(lock.acquire, wait=0).exception(), LockHeld)
        assert grant.held and lock.locked()
        lock.release()
        lock.release(other.submit(lock.acquire).result())
    assert not grant.held and not lock.locked()
    with pytest.raises(LockError, match="already released"):
        lock.release(grant)


def test_release_reports_a_loss(server, name):
    lock = Locks(server).mutex(name)
    lock.acquire()
    server.delete(name)
    with pytest.raises(LockLost):
        lock.release()


def test_a_shared_object_excludes_threads(server, name):
    lock, count = Locks(server).mutex(name), [0]

    def add(_):
        with lock:
            seen = count[0]
            server.ping()
            count[0] = seen + 1

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(add, range(50)))
    assert count == [50]


def test_each_with_statement_releases_its_own_grant(server, name):
    lock = Locks(server).semaphore(name, 4)

    def block():
        with lock as grant:
            yield grant

    blocks = [block() for _ in range(3)]
    grants = [next(block) for block in blocks]
    with contextlib.ExitStack() as stack, ThreadPoolExecutor(1) as other:
        grants.append(stack.enter_context(lock))
        list(blocks[0])
        other.submit(list, blocks[2]).result()
        assert [grant.held for grant in grants] == [False, True, False, True]
    assert [grant.held for grant in grants] == [False, True, False, False]
    blocks[1].close()
    assert not lock.locked()


def test_a_hold_is_entered_once(server, name):
    hold = Locks(server).mutex(name).hold()
    with hold as grant:
        with pytest.raises(RuntimeError, match="only once"), hold:
            pass
        assert grant.held


def test_several_names_are_taken_and_lost_together(server, name):
    locks, a, b = Locks(server), name + "a", name + "b"
    lock = locks.multi([b, a, b], ttl=1)
    with ThreadPoolExecutor(1) as other:
        with locks.mutex(a):
            with pytest.raises(LockHeld):
                token_of(lock, 0.05)
            assert lock.locked() and not server.exists(b)
            future = other.submit(lock.acquire)
            until(lambda: queued(lock))
        grant = future.result()
    assert grant.tokens == {one: server.execute_command("LOCK.TOKEN", one) for one in (a, b)}
    assert (grant.name, grant.token) == (b, max(grant.tokens.values()))
    server.delete(a)
    until(lambda: not grant.held)
    with pytest.raises(LockLost, match="deleted"):
        lock.release(grant)
    assert not lock.locked()


@pytest.mark.parametrize("names", ["door", [], range(1025)], ids=str)
def test_bad_lists_of_names_are_refused(server, names):
    with pytest.raises((TypeError, ValueError), match="names"):
        Locks(server).multi(names)


def test_a_decorator_covers_functions_and_generators(server, name):
    lock = Locks(server).mutex(name)

    @lock.hold()
    def steps():
        yield lock.locked()
        yield lock.locked()

    assert list(steps()) == list(steps()) == [True, True]
    assert lock.hold()(lock.locked)() and not lock.locked()
    assert list(lock.hold()(lambda: (seen for seen in [lock.locked()]))()) == [True]


async def coroutine():
    pytest.fail("the body ran")


async def stream():
    yield pytest.fail("the body ran")


def generator():
    yield pytest.fail("the body ran")


WRAPPED = [lambda: coroutine(), lambda: stream(), lambda: generator(), contextlib.contextmanager(generator), functools.partial(coroutine)]


@pytest.mark.parametrize("function", [coroutine, stream, *WRAPPED])
def test_a_decorator_refuses_a_body_that_would_run_later(server, name, function):
    with pytest.raises(TypeError, match="can't decorate"):
        Locks(server).mutex(name).hold()(function)()
    assert not server.exists(name)
