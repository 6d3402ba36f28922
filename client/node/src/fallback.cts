// The waiters that can't wait on the main connection. The oldest may block a connection each, and the others poll.
// A poll never gets a lock that other clients queue for, so a lock without a slot makes the last ones rotate.
// The very last is for first turns, and the others go to the oldest poller.

import { now, settles } from "./time.cjs";

const BLOCKING_MAX = 16;
/** How many of those may be for a lock that has another, so that a crowd for one lock doesn't starve the others. */
const EXTRA_MAX = 4;
/** How many of those give way. Each turn that a waiter has used up makes its next one longer, until it outlasts any queue. */
const SHARED_MAX = 4;
export const FIRST_TURN = 2_000;
const TURN_GROWTH = 4;
/** A waiter waits for at most so many times its own turn, since those of standbys grow without end. */
const CUT_TURNS = 32;
const PAUSE_MIN = 50;
const PAUSE_MAX = 1_000;
/** The milliseconds between two attempts of all pollers together, on average. */
const POLL_GAP = 2;

export interface Waiter {
  lock: string;
  polls: number;
  /** In milliseconds. */
  turn: number;
  /** Makes its blocking wait return null. */
  cancel: () => void;
  wake?: () => void;
}

export class Fallback {
  /** Each with the time when it was admitted or last asked to give way, and the waiter that has asked. */
  readonly #blocking = new Map<Waiter, { slot: number; since: number; heir?: Waiter }>();
  readonly #polling = new Set<Waiter>();
  #warned = false;

  /** Logs the first reason for the fallback. */
  warn(reason: string): void {
    if (!this.#warned) process.emitWarning(`lock waits fall back to blocking and polling: ${reason}`, "RedfenceWarning");
    this.#warned = true;
  }

  /** Adds a waiter unless it has a place. Reports whether it may block a connection. */
  enter(waiter: Waiter): boolean {
    if (this.#heirs(waiter).length > 0) this.leave(waiter);
    if (!this.#blocking.has(waiter) && this.#admits()(waiter)) {
      const slots = [...this.#blocking.values()].map(({ slot }) => slot);
      this.#blocking.set(waiter, { slot: [...Array(BLOCKING_MAX).keys()].findIndex((slot) => !slots.includes(slot)), since: now() });
    }
    if (this.#blocking.has(waiter)) this.#polling.delete(waiter);
    else this.#polling.add(waiter);
    return this.#blocking.has(waiter);
  }

  /** Asks another waiter to give way to this one, if its turn is over. */
  claim(heir: Waiter): void {
    const turns = [...this.#blocking].sort(([, a], [, b]) => b.slot - a.slot);
    if (turns.length < BLOCKING_MAX || turns.some(([{ lock }]) => lock === heir.lock)) return;
    for (const [other, { slot, since }] of turns.slice(heir.turn === FIRST_TURN ? 0 : 1, SHARED_MAX)) {
      if (now() - since < (slot === BLOCKING_MAX - 1 ? FIRST_TURN : Math.min(other.turn, CUT_TURNS * heir.turn))) continue;
      other.turn = Math.max(other.turn, TURN_GROWTH * Math.min(now() - since, other.turn));
      this.#blocking.set(other, { slot, since: now(), heir });
      return other.cancel();
    }
  }

  /** Passes the waiter's connection, if it has one, to its heir or to the oldest poller that may block. */
  leave(waiter: Waiter): void {
    this.#polling.delete(waiter);
    const heirs = this.#blocking.get(waiter)?.slot === BLOCKING_MAX - 1 ? this.#heirs(waiter) : [];
    const next = this.#blocking.delete(waiter) && [...heirs, ...this.#polling].find(this.#admits());
    if (next && this.enter(next)) next.wake?.();
  }

  #heirs(waiter: Waiter): Waiter[] {
    const heir = this.#blocking.get(waiter)?.heir;
    return heir && this.#polling.has(heir) ? [heir] : [];
  }

  #admits(): (waiter: Waiter) => boolean {
    const [{ size }, locks] = [this.#blocking, new Set([...this.#blocking.keys()].map(({ lock }) => lock))];
    return ({ lock }) => size < BLOCKING_MAX && (!locks.has(lock) || size - locks.size < EXTRA_MAX);
  }

  /** Waits until the next attempt or the waiter's turn to block, for at most limit milliseconds. */
  async pause(waiter: Waiter, limit: number, signal: AbortSignal): Promise<void> {
    const pause = Math.max(Math.min(PAUSE_MIN * 2 ** waiter.polls++, PAUSE_MAX), this.#polling.size * POLL_GAP);
    await settles(new Promise<void>((wake) => (waiter.wake = wake)), Math.min(pause * (0.75 + Math.random() / 2), limit), signal);
  }
}
