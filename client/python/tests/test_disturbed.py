"""The cases beyond the shared program of tests/clients: a blocked event loop, NOPERM, a full pool, and the exit."""

import asyncio
import subprocess
import sys
import time

import pytest
import redis
import redis.asyncio
import uvloop
from helpers import token_of, until

import redfence.asyncio
from redfence import Locks, _hold
from redfence._errors import transient


@pytest.mark.parametrize("blocked", [1.2, 3.1], ids=["old lease", "expired lease"])
def test_a_handover_yields_a_fresh_grant_after_the_wait_and_its_allowance(address, name, info, blocked):
    async def wait(lock):
        async with lock.hold(wait=60) as grant:
            return grant._lease.left()

    async def main():
        async with redis.asyncio.Redis(**address) as client:
            async with (lock := redfence.asyncio.Locks(client).mutex(name, ttl=3, at_most=600)):
                waiter = asyncio.create_task(wait(lock))
                await asyncio.to_thread(until, lambda: info()["waiting"])
                await lock.locked()  # so the reply to the waiter has arrived
                (request,) = next(iter(lock.driver.shared.dispatchers.values())).queues[name.encode()]
            request.deadline = time.monotonic() - _hold.REPLY_TIMEOUT
            time.sleep(blocked)  # noqa: ASYNC251 - the disturbance
            return await waiter

    assert asyncio.run(main()) > 1.5


def test_tasks_of_the_package_bypass_the_task_factory(address, name):
    """An eager one would start a connection's reader before the cancelled one has ended."""
    names = []

    def factory(loop, job, **options):
        names.append(getattr(job, "__qualname__", ""))
        return asyncio.Task(job, loop=loop, **options)

    async def main():
        async with redis.asyncio.Redis(**address) as client:
            asyncio.get_running_loop().set_task_factory(factory)
            await redfence.asyncio.Locks(client).mutex(name).locked()

    asyncio.run(main())
    assert not {"Dispatcher._run", "_Connection._read"} & {*names}


def test_a_write_to_a_closed_transport_of_uvloop_is_retried(address):
    async def main():
        _, writer = await asyncio.open_connection(*address.values())
        writer.transport.abort()
        await writer.wait_closed()
        writer.write(b"PING\r\n")

    with pytest.raises(RuntimeError) as raised:
        uvloop.run(main())
    assert transient(raised.value) and not transient(RuntimeError("another"))


@pytest.mark.parametrize("db", [None, 0])
def test_renewals_borrow_a_client_with_another_user_only_while_their_own_gets_noperm(login, server, name, caplog, db):
    def configured(keys):
        server.execute_command("ACL", "SETUSER", own, "reset", "on", ">secret", "+@all", keys)

    def renews_as(user):
        until(lambda: any((one["user"], one["cmd"]) == (user, "lock.check") for one in server.client_list()))

    own = f"configured-{db}"
    configured("~*")
    with redis.Redis(**login() | {"username": own}) as client:
        client.auth("secret", name)
        with Locks(client, db=db).mutex(name, ttl=3):
            configured("resetkeys")
            renews_as(name)
            configured("~*")
            renews_as(own)
    assert caplog.text.count("client's connection") == 1


@pytest.mark.parametrize(("size", "opened", "asks"), [(1, 1, True), (4, 3, True), (4, 4, False)])
def test_only_a_pool_whose_several_connections_are_open_is_not_asked(address, server, name, caplog, size, opened, asks):
    with redis.Redis(**address, max_connections=size, client_name=name) as client:
        for pinned in [client.client() for _ in range(opened)]:
            pinned.close()
        for _ in range(2):
            token_of(Locks(client).mutex(name))
        commands = [one["cmd"] for one in server.client_list() if one["name"] == name]
    assert ("client|info" in commands, caplog.text.count("all connections of its pool are open")) == (asks, int(not asks))


@pytest.mark.parametrize("early", [False, True], ids=["after the import", "before the import"])
def test_an_exit_handler_can_run_the_event_loop(address, early):
    register = "atexit.register(lambda: (print(loop.run_until_complete(last())), loop.close()))"
    program = f"""
import asyncio, atexit, redis.asyncio
{register * early}
import redfence.asyncio
{register * (not early)}
loop, client = asyncio.new_event_loop(), redis.asyncio.Redis(**{address})
lock = redfence.asyncio.Locks(client).mutex("exit")
lock.driver.shared.since -= 600  # so the connection stays open
async def last():
    return await (asyncio.sleep(0, False) if {early} else lock.locked())
loop.run_until_complete(lock.locked())
"""
    result = subprocess.run([sys.executable, "-W", "error", "-c", program], capture_output=True, text=True, timeout=60, check=False)
    assert (result.stdout, result.stderr) == ("False\n", "")
