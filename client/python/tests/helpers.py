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
    """Return the number of waiters of the lock's client."""
    dispatcher = Dispatcher.of(lock.driver)
    return len(dispatcher.waits) + len(dispatcher.fallback.jobs)


def connections(server, user):
    return [client["id"] for client in server.client_list() if client["user"] == user]


class Faulty(redis.Redis):
    """Calls fault with the name of each command of a pipeline, before that is sent. A tuple that it returns replaces the command."""

    fault = staticmethod(lambda command: None)

    def __init__(self, **settings):
        class Connection(redis.Connection):
            def pack_commands(_, commands):
                changes = [(self.fault(command[0]), command) for command in commands]
                return super().pack_commands([new if isinstance(new, tuple) else old for new, old in changes])

        super().__init__(connection_pool=redis.ConnectionPool(Connection, **settings))
