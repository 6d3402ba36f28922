// The loop of TestRestarts: redlock 5 on ioredis, both with their default settings.

import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";

const lease = 8_000; // ms; the library has no default
const loopPause = 50; // ms, before each extend and each release

// timed makes a call and prints its line. It returns the call's result, or undefined if it failed.
async function timed(name, kind, call) {
  const began = performance.now();
  const took = () => Math.round(performance.now() - began);
  try {
    const result = await call();
    console.log(name, kind, took(), "ok");
    return result;
  } catch (err) {
    console.log(name, kind, took(), "FAIL", err.message.replaceAll("\n", " "));
    return undefined;
  }
}

async function cycle(redlock, name) {
  const lock = await timed(name, "acquire", () => redlock.acquire([name], lease));
  await pause(loopPause);
  if (!lock) return;
  const extended = await timed(name, "extend", () => lock.extend(lease));
  await pause(loopPause);
  await timed(name, "release", () => (extended ?? lock).release());
}

// loop runs until standard input ends. Each name has one worker, which numbers it anew for each cycle if it ends with a colon.
export async function loop(library, driver, addresses, names) {
  const clients = addresses.map((address) => new driver.default(address).on("error", () => {}));
  const redlock = new library.default(clients);
  let running = true;
  const workers = names.map(async (name) => {
    for (let n = 0; running; n++) await cycle(redlock, name.endsWith(":") ? name + n : name);
  });
  await once(process.stdin.resume(), "end");
  running = false;
  await Promise.all(workers);
}
