// Answers the requests of the failover table.

import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

// In milliseconds.
const lease = 10_000;
const heldLease = 30_000;
const renewalRetry = 1_000; // the pause after a renewal that failed

function notRenewed(err) {
  console.error("not renewed:", String(err.cause?.cause ?? err.cause ?? err));
  return false;
}

async function renew(locker) {
  for (let renewed = true; ; renewed = await locker.extend().catch(notRenewed)) {
    await sleep(renewed ? heldLease / 3 : renewalRetry);
  }
}

// hold takes a lock, and renews it until the program ends.
async function hold(locker) {
  const locked = await locker.tryLock();
  if (locked) renew(locker);
  return locked;
}

export async function failover(connect) {
  const trying = await connect();
  for await (const line of createInterface({ input: process.stdin })) {
    const [request, name] = line.split(" ");
    try {
      const locked = request === "hold" ? await hold((await connect())(name, heldLease)) : await trying(name, lease).tryLock();
      console.log(locked ? "locked" : "failed refused");
    } catch (err) {
      console.log("failed", String(err.cause ?? err).replace(/\s+/g, " "));
    }
  }
}
