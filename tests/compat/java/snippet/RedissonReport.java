import java.util.List;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RScript;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/** Takes the lock "report" with Redisson. */
public class RedissonReport {
    public static void main(String[] args) {
        Config config = new Config();
        config.useSingleServer().setAddress("redis://127.0.0.1:6379");
        RedissonClient redisson = Redisson.create(config);
        try {
            report(redisson);
        } finally {
            redisson.shutdown();
        }
    }

    private static void report(RedissonClient redisson) {
        RLock lock = redisson.getLock("report");
        lock.lock(30, TimeUnit.SECONDS);
        try {
            String owner = redisson.getId() + ":" + Thread.currentThread().getId();
            Long token = redisson.getScript(StringCodec.INSTANCE).eval(RScript.Mode.READ_ONLY,
                    "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])", RScript.ReturnType.LONG,
                    List.of(lock.getName()), owner);
            if (token == null) {
                throw new IllegalStateException("the lock is lost");
            }
            System.out.println("locked " + token);
        } finally {
            lock.unlock();
        }
    }
}
