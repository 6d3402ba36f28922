// The kinds of lock and their options.

import { setMaxListeners } from "node:events";
import type { Cluster, Redis } from "ioredis";
import { type Arguments, Driver } from "./driver.cjs";
import type { Grant } from "./grant.cjs";
import { Request } from "./request.cjs";

const DEFAULT_TTL = 30_000;
const MIN_TTL = 100;
/** The server's limit. */
const MAX_TTL = 10 * 365 * 86_400_000;

export interface LockOptions {
  /** The length of the lease in milliseconds, by default 30,000. */
  ttl?: number;
  /** What LOCK.INFO shows about the holder. */
  note?: string;
}

export interface RunOptions {
  /** Milliseconds until LockHeldError is thrown. By default there is no limit. */
  wait?: number;
  /** Ends the wait with its reason. During the work it aborts the signal of the grant, and the lock stays held. */
  signal?: AbortSignal;
  /** Don't release the lock, but let its lease expire. */
  keep?: boolean;
}

/** Returns options that have no other names. A misplaced one would silently change the lease or the wait. */
function known<T extends object>(options: T | undefined, ...names: (keyof T & string)[]): Partial<T> {
  if (options === undefined) return {};
  if (options instanceof AbortSignal || typeof options !== "object" || !Object.keys(options).every((name) => names.some((n) => n === name))) {
    throw new TypeError(`the options must be an object with any of: ${names.join(", ")}`);
  }
  return options;
}

/** A lock that tasks can share: each run has its own owner. It is not re-entrant. */
export class Lock {
  readonly #request: () => Request;

  constructor(driver: Driver, readonly name: string, mode: Arguments, options?: LockOptions) {
    const { ttl = DEFAULT_TTL, note } = known(options, "ttl", "note");
    if (typeof name !== "string") throw new TypeError(`the name of a lock must be a string, not ${typeof name}`);
    if (!(ttl >= MIN_TTL && ttl <= MAX_TTL)) throw new RangeError(`ttl must be between ${MIN_TTL} ms and ten years, not ${ttl}`);
    this.#request = () => new Request(driver, name, Math.ceil(ttl), note ? [...mode, "NOTE", note] : mode);
  }

  /**
   * Acquires the lock, renews it during the work, releases it, and returns the result of the work.
   * After a loss it throws LockLostError, with the error of the work as the cause.
   */
  async run<T>(work: (grant: Grant) => T | Promise<T>, options?: RunOptions): Promise<T> {
    const { wait = Infinity, signal, keep = false } = known(options, "wait", "signal", "keep");
    if (typeof work !== "function") throw new TypeError("the first argument must be the work, a function");
    if (typeof wait !== "number" || !(wait >= 0)) throw new RangeError(`wait must be a number of at least 0, not ${wait}`);
    signal?.throwIfAborted();
    if (signal) setMaxListeners(0, signal); // any number of runs may share it
    const request = this.#request();
    const lease = await request.acquire(wait, signal);
    const interrupt = (): void => lease.interrupt(signal?.reason);
    signal?.addEventListener("abort", interrupt);
    if (signal?.aborted) interrupt();
    let failed: ErrorOptions | undefined;
    try {
      return await work(lease);
    } catch (cause) {
      failed = { cause };
      throw cause;
    } finally {
      signal?.removeEventListener("abort", interrupt);
      await request.finish(lease, keep, failed);
    }
  }
}

/** Makes locks on a client of ioredis: single, Sentinel or Cluster. It needs no closing. */
export class Locks {
  readonly #driver: Driver;

  constructor(client: Redis | Cluster) {
    this.#driver = new Driver(client);
  }

  /** Returns an exclusive lock. */
  mutex(name: string, options?: LockOptions): Lock {
    return new Lock(this.#driver, name, [], options);
  }

  /** Returns a lock for any number of readers or one writer. Readers don't overtake a waiting writer. The mutex of that name is its write lock. */
  rwlock(name: string, options?: LockOptions): { read: Lock; write: Lock } {
    return { read: new Lock(this.#driver, name, ["SHARED"], options), write: this.mutex(name, options) };
  }

  /** Returns a lock for up to permits holders. All clients must name the same number. */
  semaphore(name: string, permits: number, options?: LockOptions): Lock {
    return new Lock(this.#driver, name, ["PERMITS", permits], options);
  }
}
