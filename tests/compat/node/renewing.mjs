// The program of TestMoving: redlock 5 on ioredis, whose `using` renews the locks.

import { createInterface } from "node:readline";
import { libraries } from "./libraries.mjs";

const lease = 30_000; // ms
const settings = { retryCount: 0, automaticExtensionThreshold: 20_000 };

// acquire resolves to false, or to a function that releases the lock and reports whether it was held throughout.
function acquire(redlock, name) {
  return new Promise((acquired) => {
    const kept = redlock.using([name], lease, settings, async (signal) => {
      await new Promise((stop) => acquired(() => { stop(); return kept; }));
      return !signal.aborted;
    }).catch(() => false);
    kept.then(acquired);
  });
}

export async function renewing(addresses) {
  const entry = libraries["redlock 5/ioredis 5"];
  const [library, driver] = await Promise.all([import(entry.library), import(entry.driver)]);
  const redlock = new library.default(addresses.map((address) => new driver.default(address).on("error", () => {})));
  const releases = {};
  for await (const line of createInterface({ input: process.stdin })) {
    const [request, name] = line.split(" ");
    const start = Date.now();
    const ok = request === "release" ? await releases[name]() : (releases[name] = await acquire(redlock, name));
    console.log(`${Boolean(ok)} ${start} ${Date.now()}`);
  }
  return 0;
}
