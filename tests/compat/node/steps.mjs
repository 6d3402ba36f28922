// Acquires, extends and releases one lock on request, and prints the result and the times of each call.

import { createInterface } from "node:readline";

const methods = { acquire: "tryLock", extend: "extend", release: "unlock" };

export async function steps(lockers, name) {
  let locker;
  for await (const line of createInterface({ input: process.stdin })) {
    const [request, lease, suffix = ""] = line.split(" ");
    if (request === "acquire") locker = lockers(name + suffix, Number(lease));
    const start = Date.now();
    const ok = await locker[methods[request]]().catch(console.error);
    console.log(`${Boolean(ok)} ${start} ${Date.now()}`);
  }
}
