<?php

// Takes the lock "report" with Symfony Lock.

require 'vendor/autoload.php';

use Symfony\Component\Lock\Key;
use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;

$redis = new Redis();
$redis->connect('127.0.0.1', 6379);

$key = new Key('report');
$lock = (new LockFactory(new RedisStore($redis)))->createLockFromKey($key, ttl: 30);
$lock->acquire(blocking: true);
try {
    $script = "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])";
    $token = $redis->eval($script, [(string) $key, $key->getState(RedisStore::class)], 1);
    if (!$token) {
        throw new RuntimeException('the lock is lost');
    }
    echo "locked $token\n";
} finally {
    $lock->release();
}
