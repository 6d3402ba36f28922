package compat;

import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.redisson.api.RFencedLock;
import org.redisson.api.RLock;
import org.redisson.api.RPermitExpirableSemaphore;
import org.redisson.api.RScript;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.ByteArrayCodec;
import org.redisson.client.codec.StringCodec;

/**
 * Reads the fencing tokens of Redisson's locks, in the thread that holds them. RScript applies the client's name mapper to the
 * key. It needs a codec of its own, since the client's would serialize the owner.
 */
final class RedissonTokens {
    private RedissonTokens() {
    }

    static Long ofLock(RedissonClient redisson, RLock lock) {
        // token-begin redisson
        String owner = redisson.getId() + ":" + Thread.currentThread().getId();
        Long token = redisson.getScript(StringCodec.INSTANCE).eval(RScript.Mode.READ_ONLY,
                "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])", RScript.ReturnType.LONG,
                List.of(lock.getName()), owner);
        // token-end
        return token;
    }

    static Long ofWriteLock(RedissonClient redisson, RLock lock) {
        // token-begin redisson-write
        String owner = redisson.getId() + ":" + Thread.currentThread().getId() + ":write";
        Long token = redisson.getScript(StringCodec.INSTANCE).eval(RScript.Mode.READ_ONLY,
                "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])", RScript.ReturnType.LONG,
                List.of(lock.getName()), owner);
        // token-end
        return token;
    }

    /** Acquires the lock, or enters it again. */
    static Long ofFencedLock(RFencedLock lock, long lease) {
        long wait = 0;
        // token-begin redisson-fenced
        Long token = lock.tryLockAndGetToken(wait, lease, TimeUnit.MILLISECONDS);
        // token-end
        return token;
    }

    static Long ofPermit(RedissonClient redisson, RPermitExpirableSemaphore semaphore, String permitId) {
        // token-begin redisson-permit
        String script = """
                local name = string.find(KEYS[1], '{', 1, true) and KEYS[1] or '{' .. KEYS[1] .. '}'
                return redis.call('LOCK.TOKEN', name .. ':timeout', ARGV[1])""";
        Long token = redisson.getScript(ByteArrayCodec.INSTANCE).eval(RScript.Mode.READ_ONLY,
                script, RScript.ReturnType.LONG,
                List.of(semaphore.getName()), HexFormat.of().parseHex(permitId));
        // token-end
        return token;
    }
}
