package compat;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.script.RedisScript;

/** ShedLock's provider for Spring Data Redis. */
final class ShedLockSpring implements Library {
    private final LettuceConnectionFactory connections;
    private final LockProvider provider;
    private final boolean safe;

    ShedLockSpring(String address, boolean safe) {
        connections = SpringConnections.open(address);
        provider = new RedisLockProvider.Builder(connections).safeUpdate(safe).build();
        this.safe = safe;
    }

    @Override
    public String version() {
        return Versions.of(RedisLockProvider.class) + " on " + SpringConnections.version();
    }

    @Override
    public List<String> keys(String name) {
        return ShedLockCalls.keysOf(name);
    }

    @Override
    public Set<String> none() {
        return ShedLockCalls.noneOf(safe);
    }

    @Override
    public boolean extendsOwnOnly() {
        return safe;
    }

    @Override
    public Locker locker(String name, Duration lease) {
        return new Task(name, lease);
    }

    private final class Task implements Locker {
        private final String name;
        private final Duration lease;
        private SimpleLock held;

        Task(String name, Duration lease) {
            this.name = name;
            this.lease = lease;
        }

        @Override
        public boolean tryLock() {
            held = provider.lock(new LockConfiguration(Instant.now(), name, lease, Duration.ZERO)).orElse(null);
            return held != null;
        }

        @Override
        public void lock() {
            throw new UnsupportedOperationException("wait");
        }

        /** An extended lock takes the place of the one that was extended. */
        @Override
        public boolean extend() {
            var extended = held.extend(lease, Duration.ZERO);
            extended.ifPresent(lock -> held = lock);
            return extended.isPresent();
        }

        @Override
        public Long token() {
            SimpleLock lock = held;
            // token-begin shedlock-spring
            var script = RedisScript.of("return redis.call('LOCK.TOKEN', KEYS[1])", Long.class);
            Long token = new StringRedisTemplate(connections).execute(script, List.of("job-lock:default:" + name));
            lock = lock.extend(lease, Duration.ZERO).orElse(null); // confirms that the token is this holder's
            if (lock == null) {
                token = null;
            }
            // token-end
            held = lock;
            return token;
        }

        @Override
        public Answer unlock() {
            held.unlock();
            return Answer.UNTOLD;
        }
    }
}
