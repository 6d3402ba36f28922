package compat;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.stream.Stream;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** The program of TestMoving: Redisson's RLock or RedLock with default settings, renewed by the watchdog. */
final class Renewing {
    private Renewing() {
    }

    @SuppressWarnings("deprecation") // of RedLock
    static void run(String addresses) {
        List<RedissonClient> clients = Stream.of(addresses.split(",")).map(Renewing::connect).toList();
        Map<String, Long> owners = new HashMap<>();
        long lastOwner = 0; // each acquire has its own, so that it doesn't re-enter a lock whose release has failed
        for (Scanner requests = new Scanner(System.in); requests.hasNext(); ) {
            boolean acquire = requests.next().equals("acquire");
            String name = requests.next();
            RLock[] votes = clients.stream().map(client -> client.getLock(name)).toArray(RLock[]::new);
            RLock lock = votes.length == 1 ? votes[0] : clients.get(0).getRedLock(votes);
            long start = System.currentTimeMillis();
            if (acquire) {
                owners.put(name, ++lastOwner);
            }
            // The release fails unless every master still has the vote.
            boolean ok = (acquire ? lock.tryLockAsync(lastOwner) : lock.unlockAsync(owners.get(name)).thenApply(done -> true))
                    .exceptionally(error -> false).toCompletableFuture().join();
            System.out.println(ok + " " + start + " " + System.currentTimeMillis());
        }
    }

    private static RedissonClient connect(String address) {
        Config config = new Config().setThreads(2).setNettyThreads(2);
        config.useSingleServer().setAddress(address);
        return Redisson.create(config);
    }
}
