package compat;

import java.time.Duration;
import java.util.Scanner;

/** Acquires, extends and releases one lock on request, and prints the result and the times of each call. */
final class Steps {
    private Steps() {
    }

    static void run(Library library, String name) throws Exception {
        Locker locker = null;
        int holds = 0; // an extension re-enters the lock, so it needs a release of its own
        for (Scanner requests = new Scanner(System.in); requests.hasNext(); ) {
            String request = requests.next();
            if (request.equals("acquire")) {
                Duration lease = Duration.ofMillis(requests.nextLong());
                locker = library.locker(name + requests.nextLine().strip(), lease);
                holds = 0;
            }
            long start = System.currentTimeMillis();
            boolean ok = false;
            try {
                if (request.equals("release")) {
                    do {
                        ok = locker.unlock() == Locker.Answer.YES;
                    } while (--holds > 0);
                } else {
                    ok = request.equals("acquire") ? locker.tryLock() : locker.extend();
                    holds += ok ? 1 : 0;
                }
            } catch (Exception e) {
                System.err.println(request + ": " + e);
            }
            long end = System.currentTimeMillis();
            System.out.println(ok + " " + start + " " + end);
        }
    }
}
