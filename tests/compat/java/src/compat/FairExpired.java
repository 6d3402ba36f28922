package compat;

import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import org.redisson.api.RList;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.StringCodec;

/**
 * Fills the queue of Redisson's fair lock with expired waiters, as crashed clients leave them.
 * It then acquires the lock, and prints the result and the number of waiters that remain.
 */
public final class FairExpired {
    private FairExpired() {
    }

    public static void main(String[] args) {
        RedissonClient client = RedissonClients.connect(args[0]);
        try {
            Map<String, Double> deadlines = new HashMap<>();
            for (int i = Integer.parseInt(args[1]); i > 0; i--) {
                deadlines.put(UUID.randomUUID() + ":" + i, System.currentTimeMillis() - 1000.0 * i);
            }
            RList<String> queue = client.getList("redisson_lock_queue:{fair}", StringCodec.INSTANCE);
            queue.addAll(deadlines.keySet());
            client.<String>getScoredSortedSet("redisson_lock_timeout:{fair}", StringCodec.INSTANCE).addAll(deadlines);
            System.out.println(client.getFairLock("fair").tryLock() + " " + queue.size());
        } finally {
            client.shutdown();
        }
    }
}
