package compat;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.function.Supplier;

/** Answers the requests of the failover table. */
final class Failover {
    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration HELD_LEASE = Duration.ofSeconds(30);
    /** The pause after a renewal that failed. */
    private static final Duration RENEWAL_RETRY = Duration.ofSeconds(1);

    private Failover() {
    }

    static void run(Supplier<Library> connect) throws IOException {
        Library trying = connect.get();
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in));
        for (String line = requests.readLine(); line != null; line = requests.readLine()) {
            String[] request = line.split(" ");
            try {
                boolean locked = request[0].equals("hold")
                        ? connect.get().hold(request[1], HELD_LEASE)
                        : trying.locker(request[1], LEASE).tryLock();
                System.out.println(locked ? "locked" : "failed refused");
            } catch (Exception e) {
                System.out.println("failed " + e.toString().replaceAll("\\s+", " "));
            }
        }
    }

    /** Takes a lock, and renews it after each third of its lease until the program ends. */
    static boolean hold(Locker locker, Duration lease) throws Exception {
        if (!locker.tryLock()) {
            return false;
        }
        new Thread(() -> {
            try {
                for (boolean renewed = true; ; renewed = renew(locker)) {
                    Thread.sleep((renewed ? lease.dividedBy(3) : RENEWAL_RETRY).toMillis());
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }).start();
        return true;
    }

    private static boolean renew(Locker locker) {
        try {
            return locker.extend();
        } catch (Exception e) {
            System.err.println("not renewed: " + e);
            return false;
        }
    }
}
