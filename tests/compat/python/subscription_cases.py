"""The cases for a lock that is a subscription: it has no key and no lease, and ends with its connection."""

from cases import Cases, check
from locker import Locker
from probe import until

TASKS = 4  # each waiter asks all others, and starts again if one comes or goes


class SubscriptionCases(Cases):
    def __init__(self, *args: object) -> None:
        super().__init__(*args)
        self._tasks = TASKS
        self._holders: list[Locker] = []

    def _take(self, name: str) -> Locker:
        """Keeps the holder, which would release its lock when it is collected."""
        self._holders.append(super()._take(name))
        return self._holders[-1]

    def _subscribers(self, name: str) -> int:
        return self._probe.everywhere("PUBSUB NUMSUB", name)[0][0][1]

    def _lose(self, holder: Locker) -> None:
        holder.disconnect()
        check(until(lambda: self._subscribers(holder.key) == 0), "the subscription outlived its connection")

    def acquire(self) -> None:
        count = self._subscribers(self._take(self._name("acquire")).key)
        check(count == 1, f"{count} subscribers")

    def foreign(self) -> None:
        name = self._name("foreign")
        former = self._take(name)
        self._lose(former)
        self._take(name)
        former.unlock()
        check(self._subscribers(name) == 1, "the former holder released its successor's lock")

    def token(self) -> None:
        name = self._name("token")
        former = self._take(name)
        first = former.token()
        self._lose(former)
        second = self._take(name).token()
        check(first and second > first, f"the token {second} follows {first}")
        late = former.token()
        check(late in (None, first), f"the former holder of token {first} read {late}; its successor has {second}")
