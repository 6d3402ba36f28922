"""The installed package in FastAPI under pytest-asyncio, which has a new event loop for each test, and in a prefork Celery worker."""

import asyncio
import os
import subprocess
import sys
from pathlib import Path

import httpx
import pytest
import redis.asyncio
from fastapi import Depends, FastAPI
from helpers import until

import redfence.asyncio

URL = f"redis://{os.environ['REDFENCE_ADDR']}"
app, lock = FastAPI(), redfence.asyncio.Locks(redis.asyncio.from_url(URL)).mutex("fastapi")
thread_lock = redfence.Locks(redis.from_url(URL)).mutex("fastapi")


async def in_task():
    async with lock:
        yield


def in_threads():  # FastAPI runs its two halves in any two threads
    with thread_lock:
        yield


@app.post("/task", dependencies=[Depends(in_task)])
@app.post("/threads", dependencies=[Depends(in_threads)])
async def deposit(amount: int):
    seen = app.state.balance
    await asyncio.sleep(0.001)
    app.state.balance = seen + amount


app.post("/decorator")(lock.hold(wait=30)(deposit))


@pytest.mark.asyncio
@pytest.mark.parametrize("path", ["/task", "/decorator", "/threads"])
async def test_fastapi(path):
    app.state.balance = 0
    async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://app") as http:
        replies = await asyncio.gather(*(http.post(path, params={"amount": 2}) for _ in range(30)))
    assert {reply.status_code for reply in replies} == {200} and app.state.balance == 60
    assert not await lock.locked()


def test_celery(server, tmp_path):
    server.delete("celery:count", "celery:pids")
    with subprocess.Popen([sys.executable, "-B", Path(__file__).with_name("celery_app.py")], cwd=tmp_path) as worker:
        try:
            until(lambda: server.llen("celery:pids") == 12)
            assert server.get("celery:count") == "12" and len(set(server.lrange("celery:pids", 0, -1))) > 2
        finally:
            worker.terminate()
    assert worker.returncode == 0 and not server.exists("celery", "celery:parent")
