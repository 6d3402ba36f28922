<?php

declare(strict_types=1);

use Symfony\Component\Lock\Exception\LockConflictedException;
use Symfony\Component\Lock\Key;
use Symfony\Component\Lock\Lock;
use Symfony\Component\Lock\PersistingStoreInterface;
use Symfony\Component\Lock\Store\CombinedStore;
use Symfony\Component\Lock\Store\RedisStore;
use Symfony\Component\Lock\Strategy\ConsensusStrategy;

/** Symfony Lock: a RedisStore, or of several masters a CombinedStore by majority. */
abstract class SymfonyLibrary extends Library
{
    public const TOKEN_OF_SEVERAL = false; // its lock is a sorted set

    /** @var array<Redis|Predis\Client> */
    private array $clients;

    public function __construct(array $addresses)
    {
        $this->clients = array_map($this->connect(...), $addresses);
    }

    abstract protected function connect(string $address): Redis|Predis\Client;

    public function locker(string $name, float $lease): Locker
    {
        $key = new Key($name);
        return new SymfonyLocker(new Lock($key, $this->store($lease), $lease), $key, $this->clients[0]);
    }

    private function store(float $lease): PersistingStoreInterface
    {
        $stores = array_map(fn ($client) => new RedisStore($client, $lease), $this->clients);
        return count($stores) === 1 ? $stores[0] : new CombinedStore($stores, new ConsensusStrategy());
    }
}

final class SymfonyOnPhpRedis extends SymfonyLibrary
{
    protected function connect(string $address): Redis
    {
        return phpRedis($address);
    }
}

final class SymfonyOnPredis extends SymfonyLibrary
{
    protected function connect(string $address): Predis\Client
    {
        return predis($address);
    }
}

final class SymfonyLocker implements SharedLocker
{
    public function __construct(private Lock $lock, private Key $key, private Redis|Predis\Client $redis)
    {
    }

    public function tryLock(): bool
    {
        return $this->lock->acquire();
    }

    public function tryLockRead(): bool
    {
        return $this->lock->acquireRead();
    }

    public function lock(): void
    {
        $this->lock->acquire(true);
    }

    public function extend(): bool
    {
        try {
            $this->lock->refresh();
            return true;
        } catch (LockConflictedException) {
            return false;
        }
    }

    public function token(): int|false|null
    {
        [$redis, $key] = [$this->redis, $this->key];
        if ($redis instanceof Redis) {
            // token-begin symfony-php-redis
            $script = "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])";
            $token = $redis->eval($script, [(string) $key, $key->getState(RedisStore::class)], 1); // false: stop
            // token-end
            return $token;
        }
        // token-begin symfony-predis
        $script = "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])";
        $token = $redis->eval($script, 1, (string) $key, $key->getState(RedisStore::class));
        // token-end
        return $token;
    }

    public function unlock(): ?bool
    {
        $this->lock->release();
        return null;
    }
}
