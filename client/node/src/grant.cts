// The holder's view of a lock: its token, and a lease that ends before the cluster's.

import { HeldTooLongError, LockLostError } from "./errors.cjs";
import { DELAY_MAX, now } from "./time.cjs";

/** The part of the TTL that a holder relies on. A tenth allows for a clock that NTP slows down, and the rest is its time to stop. */
const SAFE_PART = 0.85;
export const EXPIRED = "the lease was not renewed in time";
export const TAKEN = "it was broken, deleted or expired";
export const RELEASED = "it was released";
export const CLOSED = "the client of ioredis is closed";
const TOO_LONG = "it was held for longer than atMost";

/** Returns the error for a lease that has ended. */
export function lost(label: string, reason: string | undefined, options?: ErrorOptions): LockLostError {
  return new (reason === TOO_LONG ? HeldTooLongError : LockLostError)(`${label} is lost: ${reason}`, options);
}

/** A held lock. */
export interface Grant {
  /** The name of the lock, without the client's keyPrefix. Of several names, the first. */
  readonly name: string;
  /** The fencing token. Send it with every access to the resource, beginning with the first read. Of several, the highest. */
  readonly token: number;
  /** Aborted before the lease can expire in the cluster, when a renewal finds the lock gone, after atMost, and with the caller's signal. */
  readonly signal: AbortSignal;
  /** False once the lock is lost or released. It reads the clock, so it is right after the event loop was blocked. */
  readonly held: boolean;
  /** Throws the reason of the signal, if there is one. It reads the clock, and doesn't contact the cluster. */
  readonly check: () => void;
}

/** The grant of any lock. Grant lacks the field, since programs that mock it must still compile. */
export interface GrantWithTokens extends Grant {
  /** The token of each name. */
  readonly tokens: Readonly<Record<string, number>>;
}

declare global {
  /** For projects without the lib esnext.disposable. */
  interface SymbolConstructor {
    readonly asyncDispose: unique symbol;
  }
}

/** A held lock that the caller must release, by a call or by `await using`. */
export interface AcquiredGrant extends GrantWithTokens {
  /** Releases the lock. Throws LockLostError if it was lost. Later calls wait for the first, and throw nothing. */
  readonly release: () => Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Counts a lease from when its request was sent. Once it has ended, no reply revives it. */
export class Lease implements GrantWithTokens {
  readonly token: number;
  /** Why the lease ended. */
  reason: string | undefined;
  readonly #controller = new AbortController();
  #timer: NodeJS.Timeout | undefined;
  /** When the lease ends despite renewals. */
  #limit = Infinity;

  constructor(readonly name: string, readonly tokens: GrantWithTokens["tokens"], readonly ttl: number, public sent: number) {
    this.token = Math.max(...Object.values(tokens));
    this.#watch();
  }

  get signal(): AbortSignal {
    this.left();
    return this.#controller.signal;
  }

  get held(): boolean {
    return this.left() > 0;
  }

  readonly check = (): void => this.signal.throwIfAborted();

  /** Returns the milliseconds that remain, or 0. */
  left(): number {
    const safeUntil = this.sent + this.ttl * SAFE_PART;
    const left = Math.min(safeUntil, this.#limit) - now();
    if (left <= 0) this.end(this.#limit <= safeUntil ? TOO_LONG : EXPIRED);
    return this.reason ? 0 : left;
  }

  /** Ends the lease in ms milliseconds at the latest. */
  limit(ms: number): void {
    this.#limit = now() + ms;
    clearTimeout(this.#timer);
    this.#watch();
  }

  renewed(sent: number): void {
    if (this.held) this.sent = sent;
  }

  /** Tells the work to stop. The lease continues, since the work needs the lock until it has stopped. */
  interrupt(reason: unknown): void {
    this.#controller.abort(reason);
  }

  end(reason: string): void {
    if (this.reason) return;
    this.reason = reason;
    clearTimeout(this.#timer);
    this.interrupt(lost(`lock ${JSON.stringify(this.name)}`, reason));
  }

  #watch(): void {
    const left = this.left();
    if (left > 0) this.#timer = setTimeout(() => this.#watch(), Math.min(left, DELAY_MAX)).unref();
  }
}
