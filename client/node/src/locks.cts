// The kinds of lock and their options.

import type { Cluster, Redis } from "ioredis";
import { Client } from "./client.cjs";
import type { Arguments } from "./connection.cjs";
import { Driver } from "./driver.cjs";
import type { AcquiredGrant, GrantWithTokens } from "./grant.cjs";
import { type Names, Request } from "./request.cjs";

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
  readonly #request: () => Promise<Request>;

  constructor(client: Client, names: Names, mode: Arguments, options?: LockOptions) {
    const { ttl = DEFAULT_TTL, note, atMost } = known(options, "ttl", "note", "atMost");
    for (const name of names) {
      if (typeof name !== "string") throw new TypeError(`the name of a lock must be a string, not ${typeof name}`);
    }
    if (!(ttl >= MIN_TTL && ttl <= MAX_TTL)) throw new RangeError(`ttl must be between ${MIN_TTL} ms and ten years, not ${ttl}`);
    if (atMost !== undefined && !(typeof atMost === "number" && atMost > 0)) {
      throw new RangeError(`atMost must be a number of milliseconds above 0, not the ${typeof atMost} ${atMost}`);
    }
    this.name = names[0];
    this.#request = async () => {
      if (client.identity.asking) await client.identity.asking;
      return new Request(Driver.of(client), names, Math.ceil(ttl), note ? [...mode, "NOTE", note] : mode, atMost);
    };
  }

  /**
   * Acquires the lock, renews it during the work, releases it, and returns the result of the work.
   * After a loss it throws LockLostError, with the error of the work as the cause.
   */
  async run<T>(work: (grant: GrantWithTokens) => T | Promise<T>, options?: RunOptions): Promise<T> {
    const { wait, signal, keep = false } = known(options, "wait", "signal", "keep");
    if (typeof refuseGenerator(work) !== "function") throw new TypeError("the first argument must be the work, a function");
    const request = await this.#request();
    const lease = await request.acquire(wait, signal);
    let failed: ErrorOptions | undefined;
    try {
      return refuseGenerator(await work(lease));
    } catch (cause) {
      failed = { cause };
      throw cause;
    } finally {
      await request.finish(lease, keep, failed);
    }
  }

  /** Acquires the lock, and renews it until the grant is released or the client is closed. */
  async acquire(options?: AcquireOptions): Promise<AcquiredGrant> {
    const { wait, signal } = known(options, "wait", "signal");
    const request = await this.#request();
    const lease = await request.acquire(wait, signal);
    let released: Promise<void> | undefined;
    const release = (): Promise<void> => released?.catch(() => {}) ?? (released = request.finish(lease, false));
    return Object.assign(lease, { release, [Symbol.asyncDispose]: release });
  }

  /** Reports whether any client holds any of the lock's names, in any mode. */
  async locked(): Promise<boolean> {
    return (await this.#request()).locked();
  }
}

/** Makes locks on a client of ioredis: single, Sentinel or Cluster. It needs no closing. */
export class Locks {
  readonly #client: Client;

  constructor(client: Redis | Cluster) {
    this.#client = Client.of(client);
  }

  /** Returns an exclusive lock. */
  mutex(name: string, options?: LockOptions): Lock {
    return new Lock(this.#client, [name], [], options);
  }

  /** Returns an exclusive lock on up to 1,024 names. It takes all or none, without deadlocks, and is lost with any of them. */
  multi(names: readonly string[], options?: Pick<LockOptions, "ttl" | "atMost">): Lock {
    if (!Array.isArray(names) || names.length === 0) throw new TypeError("the names must be an array of at least one string");
    return new Lock(this.#client, [...new Set<string>(names)] as Names, [], known(options, "ttl", "atMost"));
  }

  /** Returns a lock for any number of readers or one writer. Readers don't overtake a waiting writer. The mutex of that name is its write lock. */
  rwlock(name: string, options?: LockOptions): { read: Lock; write: Lock } {
    return { read: new Lock(this.#client, [name], ["SHARED"], options), write: this.mutex(name, options) };
  }

  /** Returns a lock for up to permits holders. All clients must name the same number. */
  semaphore(name: string, permits: number, options?: LockOptions): Lock {
    return new Lock(this.#client, [name], ["PERMITS", permits], options);
  }
}
