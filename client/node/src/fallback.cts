// The waiters that have no place in a queue. They poll at a limit on waits, and block a connection each after a missed reservation.

import { sleep } from "./time.cjs";

const BLOCKING_MAX = 16;
const PAUSE_MIN = 50;
const PAUSE_MAX = 1_000;
/** The milliseconds between two attempts of all pollers together, on average. */
const POLL_GAP = 2;

export class Fallback {
  /** The number of waiters that block a connection. */
  blocking = 0;
  #polling = 0;
  #warned = false;

  get mayBlock(): boolean {
    return this.blocking < BLOCKING_MAX;
  }

  /** Logs the first reason for polling. */
  warn(reason: string): void {
    if (!this.#warned) process.emitWarning(`lock waits fall back to polling: ${reason}`, "RedfenceWarning");
    this.#warned = true;
  }

  /** Waits until the next attempt of a waiter that has polled so often, for at most limit milliseconds. */
  async pause(polls: number, limit: number, signal: AbortSignal): Promise<void> {
    this.#polling++;
    const pause = Math.max(Math.min(PAUSE_MIN * 2 ** polls, PAUSE_MAX), this.#polling * POLL_GAP);
    await sleep(Math.min(pause * (0.75 + Math.random() / 2), limit), signal);
    this.#polling--;
  }
}
