package compat;

import io.lettuce.core.ScriptOutputType;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import net.javacrumbs.shedlock.core.SimpleLock;

/**
 * What ShedLock's providers for Jedis and Lettuce send, in our own words. It never waits.
 * Only with safeUpdate does it look at who holds the lock before it changes it.
 */
final class ShedLockCalls implements Library {
    private final Store store;
    private final boolean safe;

    ShedLockCalls(Store store, boolean safe) {
        this.store = store;
        this.safe = safe;
    }

    @Override
    public String version() {
        return "replay of 2495b1406d on " + store.version();
    }

    @Override
    public List<String> keys(String name) {
        return keysOf(name);
    }

    @Override
    public Set<String> none() {
        return noneOf(safe);
    }

    @Override
    public boolean extendsOwnOnly() {
        return safe;
    }

    @Override
    public Locker locker(String name, Duration lease) {
        String value = "ADDED:" + Instant.now() + "@host:" + UUID.randomUUID();
        return new Task(store, safe, name, keys(name).get(0), value, lease);
    }

    static List<String> keysOf(String name) {
        return List.of("job-lock:default:" + name);
    }

    /** It skips a task instead of waiting, and only a safe one looks at who holds the lock. */
    static Set<String> noneOf(boolean safe) {
        return safe ? Set.of("wait") : Set.of("wait", "foreign", "token");
    }

    /** A task's lock as ShedLock's users see it. It extends by the task's lease. */
    private record Held(Task task) implements SimpleLock {
        @Override
        public Optional<SimpleLock> extend(Duration atMost, Duration atLeast) {
            return task.extend() ? Optional.of(this) : Optional.empty();
        }

        @Override
        public void unlock() {
            task.unlock();
        }
    }

    private record Task(Store store, boolean safe, String name, String key, String value, Duration lease) implements Locker {
        @Override
        public boolean tryLock() {
            return store.add(key, value, lease);
        }

        @Override
        public void lock() {
            throw new UnsupportedOperationException("wait");
        }

        @Override
        public boolean extend() {
            return safe
                    ? eval(Script.EXTEND, value, Long.toString(lease.toMillis()))
                    : store.replace(key, value, lease);
        }

        /** Sends a script as text, and returns whether it answered 1. Only the provider for Lettuce is replayed with safeUpdate. */
        private boolean eval(Script script, String... args) {
            var commands = ((LettuceStore) store).commands();
            return commands.<Long>eval(script.text(), ScriptOutputType.INTEGER, new String[] {key}, args) == 1;
        }

        @Override
        public Long token() {
            var commands = ((LettuceStore) store).commands();
            SimpleLock lock = new Held(this);
            // token-begin shedlock-lettuce
            String script = "return redis.call('LOCK.TOKEN', KEYS[1])";
            Long token = commands.eval(script, ScriptOutputType.INTEGER, "job-lock:default:" + name);
            lock = lock.extend(lease, Duration.ZERO).orElse(null); // confirms that the token is this holder's
            if (lock == null) {
                token = null;
            }
            // token-end
            return token;
        }

        @Override
        public Answer unlock() {
            if (safe) {
                return Answer.of(eval(Script.RELEASE, value));
            }
            store.delete(key);
            return Answer.UNTOLD;
        }
    }
}
