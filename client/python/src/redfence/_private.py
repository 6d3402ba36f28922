"""The private members of redis-py and asyncio. Those of the application's objects are only read. A connection of redis-py is called raw."""

import gc
import os
import re
import sys
import warnings
from collections.abc import Container
from contextlib import suppress
from types import FrameType
from typing import Any, NamedTuple

CALLERS_MAX = 8  # frames between a response callback and its command


def pool_of(source: Any) -> Any:
    """Return a pool itself, or that of a Cluster client's primary. A node of asyncio is its own pool."""
    if not hasattr(source, "get_primaries"):
        return source
    node = next(iter(source.get_primaries()), None)
    return getattr(getattr(node, "redis_connection", None), "connection_pool", node)


def socket_of(raw: Any, loop: object) -> Any:
    """Return the socket or stream of a connection, or None unless it is open in this process and event loop."""
    if reader := getattr(raw, "_reader", None):
        return reader if getattr(reader, "_loop", loop) is loop else None
    return getattr(raw, "_sock", None) if getattr(raw, "pid", None) == os.getpid() else None


def _idle(pool: Any) -> list[Any] | None:
    """Return the idle connections, the next one last."""
    if hasattr(pool, "_free"):
        return [*reversed(pool._free)]
    found = getattr(pool, "_available_connections", getattr(getattr(pool, "pool", None), "queue", None))
    return None if found is None else [*found]


def is_idle(source: Any, loop: object, extras: Container[Any] = ()) -> bool:
    """Report whether the client's next command gets an open connection, or may. Extras don't count while another one is in use."""
    if (idle := _idle(pool := pool_of(source))) is None:
        return pool is not None
    if idle and idle[-1] in extras and any(raw not in extras for raw in in_use(source)):
        return False
    return bool(idle and socket_of(idle[-1], loop))


def in_use(source: Any) -> set[Any]:
    pool = pool_of(source)
    return {*getattr(pool, "_in_use_connections", ()), *getattr(pool, "_connections", ())} - {*(_idle(pool) or ())}


def open_connections(source: Any, loop: object) -> list[Any]:
    before = _idle(pool_of(source)) or ()  # another thread may take or return one meanwhile
    return [raw for raw in {*before, *in_use(source), *(_idle(pool_of(source)) or ())} if socket_of(raw, loop)]


def is_connected(source: Any, loop: object) -> bool:
    """Report whether the client has an open connection, or may."""
    return is_idle(source, loop) or bool(open_connections(source, loop))


class Call(NamedTuple):
    args: tuple[Any, ...]
    raw: Any
    pool: Any


def current_call(command: str) -> Call | None:
    """Return the call whose response callback is running. In a pipeline, return the last of that command.

    redis-py passes a callback only the reply. Asking the node later fails after a fork or a reconnect, and in a pool of many connections.
    """
    frame: FrameType | None = sys._getframe(1)
    raw = pool = None
    for _ in range(CALLERS_MAX):
        if not (frame := frame.f_back if frame else None):
            break
        if frame.f_globals.get("__name__", "").startswith("redis."):
            names = frame.f_locals
            raw, pool = raw or names.get("connection"), pool or getattr(names.get("self"), "connection_pool", None)
            if isinstance(args := names.get("args"), tuple) and args and str(args[0]).upper() == command:
                stack = [entry[0] for entry in names.get("commands", ()) if isinstance(entry, tuple)]
                return Call(next((last for last in reversed(stack) if str(last[0]).upper() == command), args)[1:], raw, pool)
    return None


def forced_host(sentinel: Any) -> Any:
    return getattr(sentinel, "_force_master_ip", None)


def abandon(raw: Any, running: bool) -> None:
    """Close a connection of this package as its event loop ends. A TLS shutdown would outlast that, and a stopped loop closes no socket."""
    with suppress(AttributeError):
        writer, raw._writer = raw._writer, None
        handles = writer.transport, *gc.get_referents(writer.get_extra_info("uvloop.sslproto"))
        plain = getattr(getattr(writer.transport, "_ssl_protocol", None), "_transport", writer.transport)
        if not running and hasattr(plain, "_call_connection_lost"):  # an exit handler may run the loop again, without the socket
            plain._call_connection_lost = plain.get_protocol().connection_lost
        with suppress(RuntimeError):
            writer.transport.abort()
        if not running:
            for handle in handles:  # uvloop closes it next, and offers no way to do that earlier
                if type(handle).__name__ in ("TCPTransport", "UnixTransport"):
                    warnings.filterwarnings("ignore", re.escape(f"unclosed resource {handle!r}"), ResourceWarning)
            plain._sock.close()
            plain._sock = None


def hide_task(task: Any) -> None:
    """Let the event loop close without a warning about a task of this package."""
    task._log_destroy_pending = False
