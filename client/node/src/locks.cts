// The kinds of lock and their options.

import type { Cluster, Redis } from "ioredis";
import { Client } from "./client.cjs";
import type { Arguments } from "./connection.cjs";
import { Driver } from "./driver.cjs";
import { type AcquiredGrant, EXPIRED, type GrantWithTokens, type Lease } from "./grant.cjs";
import { FAILOVER_TIMEOUT, type Names, Request } from "./request.cjs";
import { type LocksOptions, Scope } from "./scope.cjs";
import { now } from "./time.cjs";

const DEFAULT_TTL = 30_000;
const MIN_TTL = 100;
/** The server's limit. */
const MAX_TTL = 10 * 365 * 86_400_000;

export interface LockOptions {
  /** The length of the lease in milliseconds, by default 30,000. */
  ttl?: number;
  /** What LOCK.INFO shows about the holder. */
  note?: string;
  /** Milliseconds after the grant at which renewal stops and the lock counts as lost, with HeldTooLongError. By default there is no limit. */
  atMost?: number;
}

export interface AcquireOptions {
  /** Milliseconds until LockHeldError is thrown. By default there is no limit. */
  wait?: number;
  /** Ends the wait with its reason. During the work it aborts the signal of the grant, and the lock stays held. */
  signal?: AbortSignal;
}

export interface RunOptions extends AcquireOptions {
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

/** Throws for a generator and for its function, whose body would run after the release. */
function refuseGenerator<T>(value: T): T {
  if (/^\[object (Async)?Generator(Function)?]$/.test(Object.prototype.toString.call(value))) {
    throw new TypeError("a generator would run without the lock: iterate over it inside the work, or call acquire() in its body");
  }
  return value;
}

/** A lock that tasks can share: each acquire has its own owner. It is not re-entrant. */
export class Lock {
  /** Of several names, the first. */
  readonly name: string;
  readonly #scope: Scope;
  readonly #request: (db: number) => Request;

  constructor(scope: Scope, names: Names, mode: Arguments, options?: LockOptions) {
    const { ttl = DEFAULT_TTL, note, atMost } = known(options, "ttl", "note", "atMost");
    for (const name of names) {
      if (typeof name !== "string") throw new TypeError(`the name of a lock must be a string, not ${typeof name}`);
    }
    if (!(ttl >= MIN_TTL && ttl <= MAX_TTL)) throw new RangeError(`ttl must be between ${MIN_TTL} ms and ten years, not ${ttl}`);
    if (atMost !== undefined && !(typeof atMost === "number" && atMost > 0)) {
      throw new RangeError(`atMost must be a number of milliseconds above 0, not the ${typeof atMost} ${atMost}`);
    }
    this.name = names[0];
    this.#scope = scope;
    this.#request = (db) => {
      const driver = Driver.of(scope.client, { db, user: scope.client.login.user, borrows: false });
      return new Request(driver, names, Math.ceil(ttl), note ? [...mode, "NOTE", note] : mode, atMost);
    };
  }

  /**
   * Acquires the lock, renews it during the work, releases it, and returns the result of the work.
   * After a loss it throws LockLostError, with the error of the work as the cause.
   */
  async run<T>(work: (grant: GrantWithTokens) => T | Promise<T>, options?: RunOptions): Promise<T> {
    const { wait, signal, keep = false } = known(options, "wait", "signal", "keep");
    if (typeof refuseGenerator(work) !== "function") throw new TypeError("the first argument must be the work, a function");
    const began = now();
    let [lease, finish] = await this.#acquire(wait, signal);
    // Other work may have blocked the event loop since the grant.
    for (let left; !lease.held && lease.reason === EXPIRED && (left = (wait ?? Infinity) - (now() - began)) > 0; ) {
      finish(false).catch(() => {});
      [lease, finish] = await this.#acquire(left, signal);
    }
    let failed: ErrorOptions | undefined;
    try {
      lease.check();
      return refuseGenerator(await work(lease));
    } catch (cause) {
      failed = { cause };
      throw cause;
    } finally {
      await finish(keep, failed);
    }
  }

  /** Acquires the lock, and renews it until the grant is released or the client is closed. */
  async acquire(options?: AcquireOptions): Promise<AcquiredGrant> {
    const { wait, signal } = known(options, "wait", "signal");
    const [lease, finish] = await this.#acquire(wait, signal);
    let released: Promise<void> | undefined;
    const release = (): Promise<void> => released?.catch(() => {}) ?? (released = finish(false));
    return Object.assign(lease, { release, [Symbol.asyncDispose]: release });
  }

  /** Reports whether any client holds any of the lock's names, in any mode. */
  async locked(): Promise<boolean> {
    const db = await this.#scope.enter(now() + FAILOVER_TIMEOUT);
    this.#scope.leave();
    return this.#request(db).locked();
  }

  /** Returns the lease, and the function that ends it. */
  async #acquire(wait = Infinity, signal?: AbortSignal): Promise<[Lease, (keep: boolean, failed?: ErrorOptions) => Promise<void>]> {
    if (typeof wait !== "number" || !(wait >= 0)) throw new RangeError(`wait must be a number of at least 0, not ${wait}`);
    signal?.throwIfAborted();
    const [scope, deadline] = [this.#scope, now() + wait];
    const request = this.#request(await scope.enter(deadline + FAILOVER_TIMEOUT, signal));
    try {
      const lease = await request.acquire(deadline - now(), signal);
      return [lease, (keep, failed) => request.finish(lease, keep, scope.options.flushTimeout, failed).finally(() => scope.leave())];
    } catch (error) {
      scope.leave();
      throw error;
    }
  }
}

/** Makes locks on a client of ioredis: single, Sentinel or Cluster. It needs no closing. */
export class Locks {
  readonly #scope: () => Scope;

  constructor(client: Redis | Cluster, options?: LocksOptions) {
    const { db, flushTimeout } = known(options, "db", "flushTimeout");
    if (db !== undefined && !(Number.isInteger(db) && db >= 0)) throw new RangeError(`db must be the number of a database, not the ${typeof db} ${db}`);
    if (flushTimeout !== undefined && !(typeof flushTimeout === "number" && flushTimeout >= 0)) {
      throw new RangeError(`flushTimeout must be a number of at least 0, not the ${typeof flushTimeout} ${flushTimeout}`);
    }
    const watched = Client.of(client);
    this.#scope = () => new Scope(watched, { db, flushTimeout });
  }

  /** Returns an exclusive lock. */
  mutex(name: string, options?: LockOptions): Lock {
    return new Lock(this.#scope(), [name], [], options);
  }

  /** Returns an exclusive lock on up to 1,024 names. It takes all or none, without deadlocks, and is lost with any of them. */
  multi(names: readonly string[], options?: Pick<LockOptions, "ttl" | "atMost">): Lock {
    if (!Array.isArray(names) || names.length === 0) throw new TypeError("the names must be an array of at least one string");
    return new Lock(this.#scope(), [...new Set<string>(names)] as Names, [], known(options, "ttl", "atMost"));
  }

  /** Returns a lock for any number of readers or one writer. Readers don't overtake a waiting writer. The mutex of that name is its write lock. */
  rwlock(name: string, options?: LockOptions): { read: Lock; write: Lock } {
    const scope = this.#scope();
    return { read: new Lock(scope, [name], ["SHARED"], options), write: new Lock(scope, [name], [], options) };
  }

  /** Returns a lock for up to permits holders. All clients must name the same number. */
  semaphore(name: string, permits: number, options?: LockOptions): Lock {
    return new Lock(this.#scope(), [name], ["PERMITS", permits], options);
  }
}
