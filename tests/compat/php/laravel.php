<?php

declare(strict_types=1);

use Illuminate\Cache\Lock;
use Illuminate\Cache\RedisStore;
use Illuminate\Cache\Repository;
use Illuminate\Redis\Connections\PhpRedisConnection;
use Illuminate\Redis\RedisManager;

/** Laravel's Cache::lock on its Redis store, with the prefixes that a fresh application has. */
abstract class LaravelLibrary extends Library
{
    public const SHORTEST = 1.0; // it counts whole seconds
    public const EXTENDS = false;

    protected const DRIVER = '';
    protected const OPTIONS = [];

    private const DATABASE_PREFIX = 'laravel_database_';
    private const CACHE_PREFIX = 'laravel_cache';

    private Repository $cache;

    public function __construct(array $addresses)
    {
        $url = parse_url($addresses[0]);
        $access = $url['scheme'] === 'rediss' ? ['scheme' => 'tls'] + $this->login($url['user'], $url['pass']) : [];
        $manager = new RedisManager(null, static::DRIVER, [
            'options' => ['prefix' => self::DATABASE_PREFIX] + static::OPTIONS,
            'default' => ['host' => $url['host'], 'port' => $url['port'], 'database' => 0] + $access,
        ]);
        $this->cache = new Repository(new RedisStore($manager, self::CACHE_PREFIX));
    }

    /** The driver's settings for a user's name and password. */
    protected function login(string $user, string $password): array
    {
        return ['username' => $user, 'password' => $password];
    }

    public function locker(string $name, float $lease): Locker
    {
        return new LaravelLocker($this->cache->lock($name, (int) $lease), $this->cache->getStore(), $name);
    }

    public function key(string $name): string
    {
        return self::DATABASE_PREFIX . self::CACHE_PREFIX . ':' . $name;
    }
}

final class LaravelOnPhpRedis extends LaravelLibrary
{
    protected const DRIVER = 'phpredis';
    protected const OPTIONS = ['serializer' => Redis::SERIALIZER_PHP]; // the token's code must pack the owner

    /** Laravel 8 has no user name for php-redis, and hands the password on as it is. */
    protected function login(string $user, string $password): array
    {
        return ['password' => [$user, $password]];
    }
}

final class LaravelOnPredis extends LaravelLibrary
{
    protected const DRIVER = 'predis';
}

final class LaravelLocker implements Locker
{
    use NeverExtends;

    private const WAIT_SECONDS = 30;

    public function __construct(private Lock $lock, private RedisStore $store, private string $name)
    {
    }

    public function tryLock(): bool
    {
        return $this->lock->get();
    }

    public function lock(): void
    {
        $this->lock->betweenBlockedAttemptsSleepFor(50)->block(self::WAIT_SECONDS);
    }

    public function token(): int|false|null
    {
        [$store, $name, $lock] = [$this->store, $this->name, $this->lock];
        // token-begin laravel
        $redis = $store->lockConnection();
        $owner = $redis instanceof PhpRedisConnection ? $redis->pack([$lock->owner()])[0] : $lock->owner();
        $script = "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])";
        $token = $redis->eval($script, 1, $store->getPrefix() . $name, $owner); // null or false: stop
        // token-end
        return $token;
    }

    public function unlock(): ?bool
    {
        return $this->lock->release();
    }
}
