"""The worker of tests/clients, whose worker_test.go describes the protocol."""

import asyncio
import functools
import importlib
import os
import signal
import sys
import threading
import time
from concurrent.futures import CancelledError, ThreadPoolExecutor
from types import SimpleNamespace

import redis
import redis.asyncio

import redfence
import redfence.asyncio

style, mode, user, *addresses = sys.argv[1:]
driver, package = (redis.asyncio, redfence.asyncio) if style == "asyncio" else (redis, redfence)
nodes = [(host, int(port)) for host, port in (address.split(":") for address in addresses)]
UNTIL_SERVED = "-2"
OUTCOMES = {redfence.LockLost: "lost", redfence.LockHeld: "held", CancelledError: "cancelled", asyncio.CancelledError: "cancelled"}


def connect():
    """Return a client with default settings, except for the size of a single node's pool: the package of e061b41 waits in it."""
    login = {"username": user, "password": "secret"} if user else {}
    if mode == "sentinel":
        return driver.Sentinel(nodes).master_for("mymaster", **login)
    if mode == "cluster":
        return driver.RedisCluster(startup_nodes=[driver.cluster.ClusterNode(*node) for node in nodes], **login)
    if mode == "small":
        return driver.Redis(host=nodes[0][0], port=nodes[0][1], max_connections=4, socket_timeout=None, **login)
    return driver.Redis(host=nodes[0][0], port=nodes[0][1], max_connections=500, **login)


client = connect()
locks = package.Locks(client)
next_actions = {}


@functools.cache
def lock_of(kind, name, ttl):
    if kind.isdigit():
        return locks.semaphore(name, int(kind), ttl=ttl)
    return locks.rwlock(name, ttl=ttl).read if kind == "read" else locks.mutex(name, ttl=ttl)


def say(number, *words):
    os.write(1, (" ".join(map(str, (number, *words))) + "\n").encode())
    if next_actions.get(number) == "stop":
        del next_actions[number]
        os.kill(os.getpid(), signal.SIGSTOP)


def say_granted(hold):
    say(hold.id, f"granted {hold.grant.token}{'' if hold.grant.held else ' ended'}")


def close_in_thread():
    locks.close()
    client.close()


async def close_in_task():
    await locks.aclose()
    await client.aclose()


async def send(number, command):
    try:
        reply = await (client.execute_command(*command) if style == "asyncio" else asyncio.to_thread(client.execute_command, *command))
        say(number, "ok" if reply else "error")
    except redis.RedisError as error:
        say(number, f"error {error!r}")


def hold_in_thread(hold, lock, wait):
    try:
        with lock.hold(wait, on_lost=lambda: say(hold.id, "signal"), cancel=hold.cancelled) as hold.grant:
            say_granted(hold)
            hold.leave.wait()
        if next_actions.get(hold.id) == "close":
            close_in_thread()
        say(hold.id, "ok")
    except (redfence.LockError, redis.RedisError, CancelledError) as error:
        say(hold.id, OUTCOMES.get(type(error), f"error {error!r}"))


async def hold_in_task(hold, lock, wait):
    try:
        async with lock.hold(wait) as hold.grant:
            say_granted(hold)
            try:
                await hold.leave.wait()
            except asyncio.CancelledError:
                say(hold.id, "signal")
                await hold.leave.wait()
                raise
        if next_actions.get(hold.id) == "close":
            await close_in_task()
        say(hold.id, "ok")
    except (redfence.LockError, redis.RedisError, asyncio.CancelledError) as error:
        say(hold.id, OUTCOMES.get(type(error), f"error {error!r}"))


def loop_in_thread(hold, lock, wait, work, duration):
    grants, timeouts, end = 0, 0, time.monotonic() + duration
    while grants + timeouts == 0 or time.monotonic() < end:
        try:
            with lock.hold(wait):
                grants += 1
                time.sleep(work)
        except redfence.LockHeld:
            timeouts += 1
    say(hold.id, "looped", grants, timeouts)


async def loop_in_task(hold, lock, wait, work, duration, pause=None):
    grants, timeouts, end = 0, 0, time.monotonic() + duration
    while grants + timeouts == 0 or time.monotonic() < end:
        if pause:
            await asyncio.sleep(pause)
        try:
            async with lock.hold(wait):
                grants += 1
                await asyncio.sleep(work)
        except redfence.LockHeld:
            timeouts += 1
    say(hold.id, "looped", grants, timeouts)


async def start(in_thread, in_task, hold, kind, name, *millis):
    ttl, *times = (None if int(ms) < 0 else int(ms) / 1000 for ms in millis)
    arguments = hold, lock_of(kind, name, ttl), *times
    if style == "asyncio":
        hold.leave = asyncio.Event()
        hold.cancel = asyncio.create_task(in_task(*arguments)).cancel
        await asyncio.sleep(0)  # a task that is cancelled before its start would report nothing
    else:
        hold.leave, cancelled = threading.Event(), threading.Event()
        hold.cancel, hold.cancelled = cancelled.set, None if millis[1] == UNTIL_SERVED else cancelled
        threading.Thread(target=in_thread, args=arguments, daemon=True).start()


async def main():
    holds, loop = {}, asyncio.get_running_loop()
    loop.set_default_executor(ThreadPoolExecutor(8))  # for the input and the blocking commands
    if os.environ.get("LOOP") == "eager":
        loop.set_task_factory(asyncio.eager_task_factory)
    while line := await asyncio.to_thread(sys.stdin.readline):
        command, number, *arguments = line.split()
        hold = holds.setdefault(number, SimpleNamespace(id=number))
        if command == "hold":
            await start(hold_in_thread, hold_in_task, hold, *arguments)
        elif command == "loop":
            await start(loop_in_thread, loop_in_task, hold, *arguments)
        elif command == "send":
            hold.task = asyncio.create_task(send(number, arguments))
        elif command == "close":
            await (close_in_task() if style == "asyncio" else asyncio.to_thread(close_in_thread))
            say(number, "ok")
        elif command == "then":
            next_actions[number] = arguments[0]
        elif command == "check":
            say(number, str(hold.grant.held).lower())
        elif command == "leave":
            hold.leave.set()
        else:
            hold.cancel()


(importlib.import_module("uvloop") if os.environ.get("LOOP") == "uvloop" else asyncio).run(main())
