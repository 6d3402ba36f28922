"""The client name of the package's connections."""

import asyncio
import os
import secrets
from concurrent.futures import ThreadPoolExecutor

import pytest
import redis
import redis.asyncio
from helpers import token_of, until

import redfence.asyncio

MODES = {
    "single": lambda driver, address, settings: driver.Redis(**address, **settings),
    "sentinel": lambda driver, address, settings: driver.Sentinel([tuple(address.values())]).master_for("mymaster", **settings),
    "cluster": lambda driver, address, settings: driver.RedisCluster(**address, **settings),
}


def in_thread(make, name):
    client = make(redis)
    token_of(redfence.Locks(client).mutex(name), 30)
    return client.client_getname()


def in_task(make, name):
    async def main():
        async with make(redis.asyncio) as client, redfence.asyncio.Locks(client).mutex(name).hold(30):
            return await client.client_getname()

    return asyncio.run(main())


@pytest.mark.parametrize("hold", [in_thread, in_task])
@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize(("chosen", "allowed"), [(None, True), ("billing", True), (None, False)])
def test_commands_and_waits_have_the_name(address, server, name, monkeypatch, hold, mode, chosen, allowed):
    monkeypatch.setattr("socket.gethostname", lambda: "caf\u00e9 1")
    user, want = secrets.token_hex(8), chosen or (f"caf__1:{os.getpid()}" if allowed else "")
    server.execute_command("ACL", "SETUSER", user, "on", ">secret", "~*", "+@all", "+client|setname" if allowed else "-client|setname")
    server.execute_command("LOCK.ACQUIRE", name, "rival", 600_000)
    settings = {"username": user, "password": "secret", "client_name": chosen, "decode_responses": True}

    def connections():
        return [c for c in server.client_list() if c["user"] == user and c["cmd"].startswith("lock.") and c["id"] not in killed]

    killed = set()
    with ThreadPoolExecutor() as pool:
        own_name = pool.submit(hold, lambda driver: MODES[mode](driver, address, settings), name)
        for _ in "connect", "reconnect":
            until(lambda: connections())
            for connection in connections():
                assert connection["name"] == want
                killed.add(connection["id"])
                server.client_kill_filter(_id=connection["id"])
        server.execute_command("LOCK.RELEASE", name, "rival")
        assert own_name.result() == chosen
    refusals = [entry["count"] for entry in server.acl_log() if (entry["username"], entry["object"]) == (user, "client|setname")]
    assert sum(refusals) == (0 if allowed else 1)
