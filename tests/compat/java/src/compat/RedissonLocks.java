package compat;

import java.time.Duration;
import org.redisson.api.RFencedLock;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;

/** One of Redisson's locks, of one name on one server. */
final class RedissonLocks implements Library {
    private final RedissonObject object;
    private final RedissonClient client;

    RedissonLocks(RedissonObject object, RedissonClient client) {
        this.object = object;
        this.client = client;
    }

    @Override
    public String version() {
        return RedissonClients.version();
    }

    @Override
    public boolean reenters() {
        return true;
    }

    @Override
    public Locker locker(String name, Duration lease) {
        return locker(object, name, lease);
    }

    /** Leaves the renewal to the watchdog, whose default lease is the 30 s of the failover table. */
    @Override
    public boolean hold(String name, Duration lease) {
        return client.getConfig().getLockWatchdogTimeout() == lease.toMillis() && object.get.apply(client, name).tryLock();
    }

    @Override
    public Locker rival(String name, Duration lease) {
        return locker(shared() ? RedissonObject.WRITE : object, name, lease);
    }

    @Override
    public boolean shared() {
        return object == RedissonObject.READ;
    }

    @Override
    public boolean countsTokens() {
        return object == RedissonObject.FENCED;
    }

    /**
     * A read-write lock that is told of a release before its next waiter sleeps drops the
     * wake-up, with any server; that one then sleeps for the rest of the lease.
     */
    @Override
    public Duration turnLease() {
        boolean drops = object == RedissonObject.READ || object == RedissonObject.WRITE;
        return drops ? Duration.ofSeconds(3) : Library.super.turnLease();
    }

    private Locker locker(RedissonObject of, String name, Duration lease) {
        RLock lock = of.get.apply(client, name);
        return new OwnThread(new RedissonLocker(lock, lease, true, () -> switch (of) {
            case FENCED -> RedissonTokens.ofFencedLock((RFencedLock) lock, lease.toMillis());
            case WRITE -> RedissonTokens.ofWriteLock(client, lock);
            default -> RedissonTokens.ofLock(client, lock);
        }));
    }
}
