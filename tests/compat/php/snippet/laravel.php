<?php

// Takes the lock "report" with Laravel's cache. In an application the facade Cache
// stands for $cache.

require 'vendor/autoload.php';

use Illuminate\Cache\RedisStore;
use Illuminate\Cache\Repository;
use Illuminate\Redis\Connections\PhpRedisConnection;
use Illuminate\Redis\RedisManager;

$manager = new RedisManager(null, 'phpredis', ['default' => ['host' => '127.0.0.1', 'port' => 6379]]);
$cache = new Repository(new RedisStore($manager));

$store = $cache->getStore();
$lock = $cache->lock('report', 30);
$lock->block(5, function () use ($store, $lock) {
    $redis = $store->lockConnection();
    $owner = $redis instanceof PhpRedisConnection ? $redis->pack([$lock->owner()])[0] : $lock->owner();
    $script = "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])";
    $token = $redis->eval($script, 1, $store->getPrefix() . 'report', $owner);
    if (!$token) {
        throw new RuntimeException('the lock is lost');
    }
    echo "locked $token\n";
});
