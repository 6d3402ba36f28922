package compat;

import java.time.Duration;
import java.util.List;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.script.RedisScript;
import org.springframework.integration.redis.util.RedisLockRegistry;
import org.springframework.integration.redis.util.RedisLockRegistry.RedisLockType;
import org.springframework.integration.support.locks.DistributedLock;

/**
 * Spring Integration's registry on Lettuce. A registry has one owner's value, as a
 * process has one registry, so that each locker has a registry of its own.
 */
final class SpringRegistry implements Library {
    private final LettuceConnectionFactory connections;
    private final RedisLockType type;

    SpringRegistry(String address, boolean publishes) {
        connections = SpringConnections.open(address);
        type = publishes ? RedisLockType.PUB_SUB_LOCK : RedisLockType.SPIN_LOCK;
    }

    @Override
    public String version() {
        return Versions.of(RedisLockRegistry.class) + " on " + SpringConnections.version();
    }

    /** The key is the registry's and the lock's name, with a colon between. */
    @Override
    public Locker locker(String name, Duration lease) {
        int colon = name.indexOf(':');
        String key = name.substring(colon + 1);
        RedisLockRegistry registry = new RedisLockRegistry(connections, name.substring(0, colon), lease);
        registry.setRedisLockType(type);
        return new OwnThread(new Registered(registry, key, registry.obtain(key), lease, connections, name.substring(0, colon)));
    }

    private record Registered(RedisLockRegistry registry, String key, DistributedLock held, Duration lease,
            LettuceConnectionFactory connections, String registryKey) implements Locker {
        @Override
        public boolean tryLock() {
            return held.tryLock();
        }

        @Override
        public void lock() {
            held.lock();
        }

        /** Throws if the lock isn't held. */
        @Override
        public boolean extend() {
            registry.renewLock(key, lease);
            return true;
        }

        @Override
        public Long token() {
            String name = key;
            // token-begin spring-registry
            var script = RedisScript.of("return redis.call('LOCK.TOKEN', KEYS[1])", Long.class);
            Long token = new StringRedisTemplate(connections).execute(script, List.of(registryKey + ":" + name));
            try {
                registry.renewLock(name); // confirms that the token is this holder's
            } catch (IllegalStateException lost) {
                token = null;
            }
            // token-end
            return token;
        }

        @Override
        public Answer unlock() {
            try {
                held.unlock();
                return Answer.YES;
            } catch (IllegalStateException | java.util.ConcurrentModificationException e) {
                return Answer.NO;
            }
        }
    }
}
