// Acquires, extends and releases one lock on request, and prints the result and the times of each call.

import { createInterface } from "node:readline";

const calls = {
  acquire: (locker) => locker.tryLock(),
  wait: (locker) => locker.lock().then(() => true),
  extend: (locker) => locker.extend(),
  release: (locker) => locker.unlock(),
};

export async function steps(lockers, name) {
  let locker;
  for await (const line of createInterface({ input: process.stdin })) {
    const [request, lease, suffix = ""] = line.split(" ");
    if (lease) locker = lockers(name + suffix, Number(lease));
    const start = Date.now();
    const [ok, note] = await calls[request](locker).then(
      (result) => [Boolean(result), result === undefined ? "untold" : ""],
      (err) => [false, `${err}, cause: ${err.cause}`.replace(/\s+/g, " ")],
    );
    console.log(`${ok} ${start} ${Date.now()} ${note}`);
  }
}
