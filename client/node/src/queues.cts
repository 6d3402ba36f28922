// The waiters of one client. Those for the same names form a queue, and only its head talks to the cluster.
// A head with a slot waits in the cluster's queue, on a connection. The other heads poll. All times are in milliseconds.

import { DELAY_MAX } from "./time.cjs";

/** A slot is the time for which a head may block a connection. The short ones rotate, so that standbys can't starve other names. */
const SLOTS = [...Array<number>(4).fill(2_000), ...Array<number>(12).fill(86_400_000)];
const POLL_MIN = 50;
const POLL_MAX = 1_000;
/** The time between two polls of all heads together, on average. */
const POLL_GAP = 2;

const queueOf = (names: string[]): string => JSON.stringify([...names].sort());

export class Waiter {
  readonly queue: string;
  /** Whether it may try before its turn, until it is refused. */
  invited = false;
  slot: number | undefined;
  /** The number of slots that it has had. */
  turns = 0;
  polls = 0;
  #woken = false;
  #resume: (() => void) | undefined;

  constructor(names: string[], readonly reader: boolean) {
    this.queue = queueOf(names);
  }

  /** Ends the current sleep, or else the next. */
  wake(): void {
    this.#woken = true;
    this.#resume?.();
  }

  async sleep(ms: number): Promise<void> {
    const timer = setTimeout(() => this.wake(), Math.min(Math.max(ms, 0), DELAY_MAX));
    if (!this.#woken) await new Promise<void>((resolve) => (this.#resume = resolve));
    clearTimeout(timer);
    this.#woken = false;
  }
}

export class Queues {
  readonly #queues = new Map<string, Set<Waiter>>();
  /** The heads that want a slot, the oldest first. */
  readonly #polling = new Set<Waiter>();
  /** In ascending order. */
  readonly #free = [...SLOTS];
  #byAge = false;

  /** Reports whether another waiter is the head of the waiter's queue. */
  behind(waiter: Waiter): boolean {
    return (this.#head(waiter.queue) ?? waiter) !== waiter;
  }

  /** Appends a waiter to its queue, unless it has a place. */
  join(waiter: Waiter): void {
    this.#queues.set(waiter.queue, (this.#queues.get(waiter.queue) ?? new Set<Waiter>()).add(waiter));
  }

  leave(waiter: Waiter, granted: boolean): void {
    const [queue, head] = [this.#queues.get(waiter.queue), !this.behind(waiter)];
    this.#polling.delete(waiter);
    this.passSlot(waiter);
    if (!queue?.delete(waiter) || !head) return;
    if (queue.size === 0) this.#queues.delete(waiter.queue);
    this.#head(waiter.queue)?.wake();
    for (const next of granted && waiter.reader ? queue : []) {
      if (!next.reader || next.invited) break;
      next.invited = true;
      next.wake();
    }
  }

  /** Wakes the heads that poll for names that this process has released. */
  released(names: string[]): void {
    for (const wanted of [names, ...names.map((name) => [name])]) this.#head(queueOf(wanted))?.wake();
  }

  /** Returns the slot that a head was passed, or the longest free one. */
  takeSlot(waiter: Waiter): number | undefined {
    if ((waiter.slot ??= this.#free.pop())) this.#polling.delete(waiter);
    else this.#polling.add(waiter);
    return waiter.slot;
  }

  /** Passes the waiter's slot alternately to the oldest head, so that none starves, and to the one that has had the fewest turns. */
  passSlot(waiter: Waiter): void {
    const { slot } = waiter;
    if (!slot) return;
    waiter.slot = undefined;
    waiter.turns++;
    let next: Waiter | undefined;
    this.#byAge = !this.#byAge;
    for (const head of this.#polling) if (!next || (!this.#byAge && head.turns < next.turns)) next = head;
    if (next) {
      this.#polling.delete(next);
      next.slot = slot;
      next.wake();
    } else {
      this.#free.push(slot);
      this.#free.sort((a, b) => a - b);
    }
  }

  /** Returns the time until a head's next poll, with jitter. */
  pause(waiter: Waiter): number {
    return Math.max(Math.min(POLL_MIN * 2 ** waiter.polls++, POLL_MAX), this.#polling.size * POLL_GAP) * (0.75 + Math.random() / 2);
  }

  #head(queue: string): Waiter | undefined {
    return this.#queues.get(queue)?.values().next().value;
  }
}
