package io.github.redfence;

import io.lettuce.core.AbstractRedisClient;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;

/** Makes locks on a Redfence cluster. Create one for the application: it is thread-safe, and all its waits share one connection. */
public final class Locks implements AutoCloseable {
    final Driver driver;
    final Polling polling = new Polling();
    final Rejoins rejoins = new Rejoins();
    final Map<FencedLock.Key, FencedLock.Hold> holds = new ConcurrentHashMap<>();

    /** Takes the addresses, credentials and TLS settings of a RedisClient or RedisClusterClient. It connects at the first acquire. */
    public Locks(AbstractRedisClient client) {
        driver = new Driver(Objects.requireNonNull(client, "client"));
    }

    /** Returns an exclusive lock. */
    public NamedLock mutex(String name) {
        return new NamedLock(this, name, NamedLock.EXCLUSIVE);
    }

    /** Returns an exclusive lock on up to 1,024 names. It takes all or none, without deadlocks, and is lost with any of them. */
    public NamedLock multi(Collection<String> names) {
        return new NamedLock(this, List.copyOf(names), NamedLock.EXCLUSIVE, NamedLock.DEFAULT_TTL, Time.FOREVER, "");
    }

    /** Returns a lock for any number of readers. They don't overtake a waiting writer. */
    public NamedLock readLock(String name) {
        return new NamedLock(this, name, NamedLock.SHARED);
    }

    /** Returns the lock that excludes the readers of a name, which is its mutex. */
    public NamedLock writeLock(String name) {
        return mutex(name);
    }

    /** Returns a lock for up to permits holders. All clients must name the same number. */
    public NamedLock semaphore(String name, int permits) {
        return new NamedLock(this, name, List.of("PERMITS", permits));
    }

    /**
     * Ends all waits and renewals. It releases nothing, since work may still run: grants are lost, and their leases expire.
     * A ShedLock task on another thread keeps its lock until it ends.
     */
    @Override
    public void close() {
        Future<Void> closed = driver.close();
        Time.uninterruptibly(() -> Time.await(closed, Time.now() + Time.CLEANUP_TIMEOUT));
    }
}
