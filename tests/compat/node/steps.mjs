// Acquires and releases one lock on request, and prints the result and the times of each call.

import { createInterface } from "node:readline";

export async function steps(lockers, name) {
  let locker;
  for await (const line of createInterface({ input: process.stdin })) {
    const [request, lease] = line.split(" ");
    if (request === "acquire") locker = lockers(name, Number(lease));
    const start = Date.now();
    const ok = await (request === "acquire" ? locker.tryLock() : locker.unlock());
    console.log(`${ok} ${start} ${Date.now()}`);
  }
}
