"""A prefork worker that replaces its children while it holds a lock itself. It exits with an error if that lock is lost."""

import os
import time
from contextlib import suppress

import redis
from celery import Celery

from redfence import Locks

client = redis.from_url(f"redis://{os.environ['REDFENCE_ADDR']}")
locks, app = Locks(client), Celery(broker="memory://")
app.conf.update(broker_transport_options={"polling_interval": 0.05}, worker_prefetch_multiplier=0)


@app.task
@locks.mutex("celery").hold(wait=30)
def add(amount):
    seen = int(client.get("celery:count") or 0)
    time.sleep(0.01)
    client.set("celery:count", seen + amount)
    client.rpush("celery:pids", os.getpid())


with locks.mutex("celery:parent", ttl=3), suppress(SystemExit):
    for _ in range(12):
        add.delay(1)
    app.worker_main(["worker", "--pool=prefork", "--concurrency=2", "--max-tasks-per-child=4"])
