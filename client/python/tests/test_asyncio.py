import asyncio
import time

import helpers
import pytest
import redis.asyncio
from helpers import queued

from redfence import LockError, LockLost, _dispatcher, _hold
from redfence.asyncio import Locks


@pytest.fixture
def run(address):
    """Runs a test with Locks on a new client."""

    async def main(test, settings):
        async with asyncio.timeout(30), redis.asyncio.Redis(**address, **settings) as client:
            return await test(Locks(client))

    return lambda test, **settings: asyncio.run(main(test, settings))


async def until(condition):
    while not condition():
        await asyncio.sleep(0.01)


async def token_of(lock):
    async with lock.hold() as grant:
        return grant.token


@pytest.mark.parametrize("settings", [{"protocol": 2}, {"max_connections": 2}], ids=str)
def test_waits_outlast_the_read_timeout_and_leave_the_pool_to_renewals(run, name, info, settings):
    def waiters():
        return [(waiter["owner"], waiter["client-addr"]) for waiter in info()["waiters"]]

    async def test(locks):
        lock, tasks = locks.mutex(name, ttl=1), []
        async with lock.hold() as grant:
            for _ in range(4):
                tasks.append(asyncio.create_task(token_of(lock)))
                await until(lambda: info()["waiting"] == len(tasks))
            queue, lease_end = waiters(), time.monotonic() + lock.ttl
            await until(lambda: time.monotonic() > lease_end)
            assert waiters() == queue
        return [grant.token, *await asyncio.gather(*tasks)]

    tokens = run(test, socket_timeout=0.5, **settings)
    assert tokens == sorted(set(tokens))


def test_a_loss_cancels_the_block_and_not_the_task(run, server, name):
    async def test(locks):
        with pytest.raises(LockLost, match="broken"):
            async with locks.mutex(name, ttl=1).hold():
                server.execute_command("LOCK.BREAK", name)
                await asyncio.Event().wait()
        assert asyncio.current_task().cancelling() == 0
        await until(lambda: len(asyncio.all_tasks()) == 1)

    run(test)


def test_a_blocked_event_loop_is_a_loss(run, name, info):
    async def test(locks):
        async with locks.mutex(name, ttl=0.3).hold() as grant:
            while info():
                pass
            assert not grant.held

    with pytest.raises(LockLost, match="not renewed") as caught:
        run(test)
    assert caught.value.__cause__ is None


def test_a_blocked_event_loop_rejoins_without_an_error(run, server, name, info, caplog):
    async def test(locks):
        server.execute_command("LOCK.ACQUIRE", name, "rival", 600_000)
        tasks = [asyncio.create_task(token_of(locks.mutex(name))) for _ in range(20)]
        await until(lambda: queued(locks.mutex(name)) == 20)
        server.delete(name)
        timeout = time.monotonic() + _dispatcher.HEARTBEAT + 2 * _dispatcher.DELAY_MAX
        helpers.until(lambda: not info() and time.monotonic() > timeout)
        return await asyncio.gather(*tasks)

    assert all(run(test)) and name not in caplog.text


def test_the_acquire_after_a_notice_overtakes_unsent_joins(run, server, name, monkeypatch):
    monkeypatch.setattr(_dispatcher, "PIPELINE_MAX", 1)

    async def test(locks):
        lock = locks.mutex(name)
        server.execute_command("LOCK.ACQUIRE", name, "rival", 600_000)
        first = asyncio.create_task(lock.acquire())
        await until(lambda: queued(lock))
        later = asyncio.gather(*(token_of(lock) for _ in range(100)))
        while queued(lock) < 2:
            await asyncio.sleep(0)
        server.delete(name)
        grant = await first
        assert queued(lock) < 50
        await lock.release(grant)
        return await later

    tokens = run(test)
    assert tokens == sorted(tokens)


def test_timeouts_of_the_caller_stay_timeouts(run, name, info):
    async def test(locks):
        lock = locks.mutex(name)
        with pytest.raises(TimeoutError):
            async with lock.hold():
                with pytest.raises(TimeoutError):
                    await asyncio.wait_for(token_of(lock), 0.1)
                assert info()["waiting"] == 0
                raise TimeoutError

    run(test)
    assert not info()


def test_a_cancellation_at_any_step_leaves_nothing(run, name, info, monkeypatch):
    monkeypatch.setattr(_dispatcher, "IDLE_MAX", 0.01)

    async def test(locks):
        steps, finished = 0, False
        while not finished:
            task = asyncio.create_task(token_of(locks.mutex(name, ttl=600)))
            for _ in range(steps):
                await asyncio.sleep(0)
            steps, finished = steps + 1 + steps // 8, not task.cancel()
            await asyncio.wait([task])
            await until(lambda: len(asyncio.all_tasks()) == 1)
            assert not info()

    run(test)


def test_the_end_of_the_event_loop_releases_after_the_block(address, name, info):
    seen = []

    async def holder(lock):
        async with lock.hold():
            try:
                await asyncio.Event().wait()
            finally:
                await asyncio.sleep(0)
                seen.append(info()["token"])

    async def main():
        lock = Locks(redis.asyncio.Redis(**address)).mutex(name, ttl=600)
        tasks = [asyncio.create_task(holder(lock)) for _ in range(2)]
        await until(lambda: info().get("waiting") == 1 and info()["token"])
        await lock.locked()  # its reply follows the grant
        return tasks

    assert all(task.cancelled() for task in asyncio.run(main()))
    assert len(seen) == 1 and seen[0] and not info().get("waiting")


def test_a_synchronous_client_is_refused(server):
    with pytest.raises(TypeError, match="redis.asyncio"):
        Locks(server)


@pytest.mark.parametrize("steps", range(4))
@pytest.mark.parametrize("phase", ["acquire", "release"])
def test_the_end_of_the_event_loop_leaves_nothing(address, name, info, phase, steps, monkeypatch):
    monkeypatch.setattr(_hold, "CLEANUP_TIMEOUT", 600)
    tasks = []

    async def main():
        inside = asyncio.Event()

        async def work():
            async with Locks(redis.asyncio.Redis(**address)).mutex(name).hold():
                inside.set()

        tasks.append(asyncio.create_task(work()))
        if phase == "release":
            await inside.wait()
        for _ in range(steps):
            await asyncio.sleep(0)

    asyncio.run(main())
    assert not info()


def test_waits_share_their_tls_context(address, name):
    async def main():
        driver = Locks(redis.asyncio.Redis(**address, ssl=True))._driver
        first, second = (driver.connection(driver.source, None, {})._connection for _ in range(2))
        assert first.ssl_context is second.ssl_context

    asyncio.run(main())


def test_a_single_connection_is_refused(run):
    with pytest.raises(ValueError, match="single_connection_client"):
        run(token_of, single_connection_client=True)


@pytest.mark.parametrize("mode", ["single", "sentinel", "cluster"])
def test_locks_work_in_each_event_loop(address, name, mode):
    sentinel = redis.asyncio.Sentinel([tuple(address.values())]).master_for("mymaster")
    locks = Locks({"single": redis.asyncio.Redis(**address), "sentinel": sentinel, "cluster": redis.asyncio.RedisCluster(**address)}[mode])

    async def main():
        return await asyncio.gather(*(token_of(locks.mutex(f"{name}{i % 20}")) for i in range(40)))

    assert len({*asyncio.run(main()), *asyncio.run(main())}) == 80


def test_a_wrong_password_is_an_error_of_cluster_clients(address, name):
    with pytest.raises(redis.AuthenticationError):
        asyncio.run(token_of(Locks(redis.asyncio.RedisCluster(**address, username="nobody", password="wrong")).mutex(name)))


def test_renewals_survive_the_cancellation_of_all_tasks(run, name):
    async def test(locks):
        async with locks.mutex(name, ttl=1) as grant:
            others, lease_end = asyncio.all_tasks() - {asyncio.current_task()}, time.monotonic() + 1
            assert all(task.cancel() for task in others)
            await asyncio.wait(others)
            await until(lambda: time.monotonic() > lease_end)
            assert grant.held

    run(test)


def test_a_task_releases_only_its_own_grant(run, name):
    async def test(locks):
        lock = locks.mutex(name)
        grant = await asyncio.wait_for(lock.acquire(), 30)

        async def other():
            with pytest.raises(LockError, match="has not acquired"):
                await lock.release()
            return await lock.acquire()

        task = asyncio.create_task(other())
        await until(lambda: queued(lock))
        assert grant.held and await lock.locked()
        await asyncio.shield(lock.release())
        await lock.release(await task)
        assert not await lock.locked()

    run(test)


def test_a_decorator_covers_a_coroutine_and_refuses_generators(run, name, info):
    async def job():
        await asyncio.sleep(0)
        return info()["token"]

    async def stream():
        yield

    async def test(locks):
        hold = locks.mutex(name).hold()
        assert len(set(await asyncio.gather(hold(job)(), hold(job)(), hold(lambda: job())(), hold(lambda: info()["token"])()))) == 4
        for generator in stream, lambda: (yield):
            with pytest.raises(TypeError, match="it is a generator"):
                hold(generator)
        for function in lambda: stream(), lambda: asyncio.sleep(0, stream()), lambda: asyncio.sleep(0, job()):
            with pytest.raises(TypeError, match="after the release"):
                await hold(function)()

    run(test)
