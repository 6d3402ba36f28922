package compat;

import java.time.Duration;
import java.util.Scanner;

/** Acquires and releases one lock on request, and prints the result and the times of each call. */
final class Steps {
    private Steps() {
    }

    static void run(Library library, String name) throws Exception {
        Locker locker = null;
        for (Scanner requests = new Scanner(System.in); requests.hasNext(); ) {
            boolean acquire = requests.next().equals("acquire");
            if (acquire) {
                locker = library.locker(name, Duration.ofMillis(requests.nextLong()));
            }
            long start = System.currentTimeMillis();
            boolean ok = acquire ? locker.tryLock() : locker.unlock() == Locker.Answer.YES;
            long end = System.currentTimeMillis();
            System.out.println(ok + " " + start + " " + end);
        }
    }
}
