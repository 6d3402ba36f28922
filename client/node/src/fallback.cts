// The waiters that can't wait on the main connection. The oldest may block a connection each, and the others poll.

import { settles } from "./time.cjs";

const BLOCKING_MAX = 16;
/** How many of those may be for a lock that has another, so that a crowd for one lock doesn't starve the others. */
const EXTRA_MAX = 4;
const PAUSE_MIN = 50;
const PAUSE_MAX = 1_000;
/** The milliseconds between two attempts of all pollers together, on average. */
const POLL_GAP = 2;

export interface Waiter {
  lock: string;
  polls: number;
  wake?: () => void;
}

export class Fallback {
  readonly #blocking = new Set<Waiter>();
  readonly #polling = new Set<Waiter>();

  /** Adds a waiter unless it has a place. Reports whether it may block a connection. */
  enter(waiter: Waiter): boolean {
    if (this.#admits()(waiter)) this.#blocking.add(waiter);
    if (this.#blocking.has(waiter)) this.#polling.delete(waiter);
    else this.#polling.add(waiter);
    return this.#blocking.has(waiter);
  }

  leave(waiter: Waiter): void {
    this.#polling.delete(waiter);
    const next = this.#blocking.delete(waiter) && [...this.#polling].find(this.#admits());
    if (next && this.enter(next)) next.wake?.();
  }

  #admits(): (waiter: Waiter) => boolean {
    const [{ size }, locks] = [this.#blocking, new Set([...this.#blocking].map(({ lock }) => lock))];
    return ({ lock }) => size < BLOCKING_MAX && (!locks.has(lock) || size - locks.size < EXTRA_MAX);
  }

  /** Waits until the next attempt or the waiter's turn to block, for at most limit milliseconds. */
  async pause(waiter: Waiter, limit: number, signal: AbortSignal): Promise<void> {
    const pause = Math.max(Math.min(PAUSE_MIN * 2 ** waiter.polls++, PAUSE_MAX), this.#polling.size * POLL_GAP);
    await settles(new Promise<void>((wake) => (waiter.wake = wake)), Math.min(pause * (0.75 + Math.random() / 2), limit), signal);
  }
}
