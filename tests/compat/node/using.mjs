// redlock 5's `using`, which renews a lock by itself in the last 500 ms of its lease.

import { setTimeout as pause } from "node:timers/promises";
import { ioredis } from "./drivers.mjs";

const retryDelay = 50; // ms

class Job {
  #redlock;
  #name;
  #lease;
  #signal;
  #finish;
  #ended;

  constructor(redlock, name, lease) {
    this.#redlock = redlock;
    this.#name = name;
    this.#lease = lease;
  }

  // The library counts the lease from the start of the wait, so each try is a call of its own.
  async lock() {
    while (!(await this.#start())) await pause(retryDelay);
  }

  #start() {
    return new Promise((started) => {
      this.#ended = this.#redlock.using([this.#name], this.#lease, { retryCount: 0 }, (signal) => {
        this.#signal = signal;
        started(true);
        return new Promise((finish) => { this.#finish = finish; });
      });
      this.#ended.catch(() => started(false));
    });
  }

  async extend() {
    return !this.#signal.aborted;
  }

  async unlock() {
    const kept = !this.#signal.aborted; // a renewal that races with the release aborts it too
    this.#finish();
    await this.#ended;
    return kept;
  }
}

export async function using(library, driver, addresses) {
  const redlock = new library.default(await ioredis(driver, addresses));
  return (name, lease) => new Job(redlock, name, lease);
}
