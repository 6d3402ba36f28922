"""Locks with fencing tokens on a Redfence cluster, for threads. redfence.asyncio has them for tasks."""

from ._errors import HeldTooLong, LockError, LockHeld, LockLost, OldToken, Unavailable
from ._grant import Grant
from ._locks import RWLock
from ._threads import Lock, Locks

__all__ = ["Grant", "HeldTooLong", "Lock", "LockError", "LockHeld", "LockLost", "Locks", "OldToken", "RWLock", "Unavailable"]
