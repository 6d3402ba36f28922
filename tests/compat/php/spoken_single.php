<?php

declare(strict_types=1);

// Replays of libraries for one server, over predis.

/** cheprasov/php-redis-lock: scripts by their hash, and a value of process, time and chance. */
final class CheprasovLibrary extends PredisLibrary
{
    public function locker(string $name, float $lease): Locker
    {
        return new CheprasovLocker($this->redis, $name, millis($lease));
    }
}

final class CheprasovLocker extends PredisLocker
{
    public function __construct(Predis\Client $redis, string $name, int $millis)
    {
        parent::__construct($redis, $name, $millis);
        $this->value = implode(':', [getmypid(), microtime(), random_int(1, 9999)]);
    }

    public function tryLock(): bool
    {
        // It multiplies seconds, so that the time is a float, which PHP writes without a point.
        return $this->redis->set($this->name, $this->value, 'PX', (float) $this->millis, 'NX') !== null;
    }

    /** Asks the server whether the key has this lock's value. */
    public function isLocked(): bool
    {
        return $this->redis->get($this->name) === $this->value;
    }

    public function token(): ?int
    {
        [$redis, $key, $lock] = [$this->redis, $this->name, $this];
        // token-begin cheprasov
        $token = $redis->executeRaw(['LOCK.TOKEN', $key]);
        if (!$lock->isLocked()) { // or throws LostLockException
            $token = null;
        }
        // token-end
        return $token;
    }
}

/** rtckit/reactphp-redlock: NX before the time, the script always as text, no extension. */
final class ReactLibrary extends PredisLibrary
{
    public const EXTENDS = false;

    public function locker(string $name, float $lease): Locker
    {
        return new ReactLocker($this->redis, $name, millis($lease));
    }
}

final class ReactLocker extends PredisLocker
{
    use NeverExtends;

    public function tryLock(): bool
    {
        return $this->redis->set($this->name, $this->value, 'NX', 'PX', $this->millis) !== null;
    }

    public function unlock(): ?bool
    {
        return (bool) $this->redis->eval(DELETE_IF_EQUAL, 1, $this->name, $this->value);
    }
}
