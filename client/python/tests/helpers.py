import time

import redis

from redfence._dispatcher import Dispatcher


def until(condition):
    deadline = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < deadline, "timeout"
        time.sleep(0.01)


def token_of(lock, wait=None):
    with lock.hold(wait) as grant:
        return grant.token


def queued(lock):
    """Return the number of waiters in all local queues of the lock's client."""
    return sum(map(len, Dispatcher.of(lock.driver).waiting._queues.copy().values()))


class Faulty(redis.Redis):
    """Calls fault with the name of each command of a pipeline, before that is sent."""

    fault = staticmethod(lambda command: None)

    def __init__(self, **settings):
        class Connection(redis.Connection):
            def pack_commands(_, commands):
                for command in commands:
                    self.fault(command[0])
                return super().pack_commands(commands)

        super().__init__(connection_pool=redis.ConnectionPool(Connection, **settings))
