// One acquisition, from its first command to its release. All times are in milliseconds.

import { randomBytes } from "node:crypto";
import type { Arguments, Driver } from "./driver.cjs";
import { LockHeldError, LockLostError, transient, UnavailableError } from "./errors.cjs";
import { Lease, RELEASED, TAKEN } from "./grant.cjs";
import { now, settles, sleep } from "./time.cjs";

/** Added to the wait, for a failover. */
const REPLY_TIMEOUT = 8_000;
/** How long a caller that has an error waits for the release. */
const CLEANUP_TIMEOUT = 3_000;
const RETRY_PAUSE = 100;
/** How often a caller checks whether the client was closed. */
const CLOSE_CHECK = 250;
/** How often a wait checks that the cluster still has it. */
const QUEUE_CHECK = 5_000;
/** Of one command. A longer wait joins the queue again. */
const WAIT_MAX = 86_400_000;

/** Has one owner for all its commands, which makes their retries idempotent. */
export class Request {
  readonly #owner = randomBytes(16).toString("hex");
  readonly #stop = new AbortController();
  readonly #label: string;
  /** The last error of the driver. */
  #failure: unknown;
  #mayHold = false;

  constructor(readonly driver: Driver, readonly name: string, readonly ttl: number, readonly options: Arguments) {
    this.#label = `lock ${JSON.stringify(name)}`;
  }

  /** Returns a lease that is being renewed. After an error or an abort it cleans up by itself. */
  async acquire(wait: number, signal?: AbortSignal): Promise<Lease> {
    const obtained = this.#obtain(now() + wait);
    const until = now() + wait + REPLY_TIMEOUT;
    let settled = false;
    while (!settled && now() < until && !signal?.aborted && !this.driver.closed) settled = await settles(obtained, CLOSE_CHECK, signal);
    try {
      signal?.throwIfAborted();
      if (!settled) {
        this.driver.throwIfClosed({ cause: this.#failure });
        const why = this.#failure instanceof Error ? this.#failure.message : `no reply, and the client is ${this.driver.status}`;
        throw new UnavailableError(`${this.#label}: no node served the request in time: ${why}`, { cause: this.#failure });
      }
      const lease = await obtained;
      void this.#renew(lease);
      return lease;
    } catch (error) {
      this.#stop.abort();
      // A release must not overtake the request.
      const ended = obtained.then((lease) => lease.end(RELEASED), () => {});
      const released = ended.then(() => this.#mayHold && this.#confirm("LOCK.RELEASE", this.#owner));
      if (!(error instanceof UnavailableError) && !this.driver.closed) await settles(released, CLEANUP_TIMEOUT);
      throw error;
    }
  }

  /** Releases the lock, or only stops its renewal. Throws LockLostError if it was lost. failed has the error of the work. */
  async finish(lease: Lease, keep: boolean, failed?: ErrorOptions): Promise<void> {
    const left = lease.left();
    lease.end(RELEASED);
    this.#stop.abort();
    const reply = keep ? this.#confirm("LOCK.CHECK", lease.token) : this.#confirm("LOCK.RELEASE", this.#owner);
    const confirmed = (await settles(reply, Math.max(CLEANUP_TIMEOUT, failed ? 0 : left))) ? await reply : undefined;
    const cause = failed ?? { cause: this.#failure };
    if (lease.reason !== RELEASED) throw new LockLostError(`${this.#label} is lost: ${lease.reason}`, cause);
    if (confirmed === false) throw new LockLostError(`${this.#label} is lost: ${TAKEN}`, cause);
    if (!confirmed && !failed) throw new LockLostError(`${this.#label} may be lost: no node confirmed the release`, cause);
  }

  #call(command: string, ...args: Arguments): Promise<unknown> {
    return this.driver.call(command, this.name, args);
  }

  async #obtain(deadline: number): Promise<Lease> {
    const stop = this.#stop.signal;
    for (;;) {
      stop.throwIfAborted();
      const [sent, mayHold] = [now(), this.#mayHold];
      this.#mayHold = true;
      try {
        const reply = await this.#call("LOCK.ACQUIRE", this.#owner, this.ttl, ...this.options);
        this.#failure = undefined;
        if (Array.isArray(reply)) {
          const lease = new Lease(this.name, Number(reply[0]), this.ttl, sent);
          if (lease.held) return lease;
        } else if (now() >= deadline) {
          this.#mayHold = mayHold;
          throw new LockHeldError(`${this.#label} is held`);
        } else if (!stop.aborted) {
          await this.#wait(deadline); // the next request returns the token, and a lease whose start is known
        }
      } catch (error) {
        if (!transient(error)) throw error;
        this.#failure = error;
        await sleep(RETRY_PAUSE, stop);
      }
    }
  }

  /** Waits in the lock's queue, on a connection that renewals don't need. */
  async #wait(deadline: number): Promise<void> {
    const connection = this.driver.borrow();
    const ms = Math.ceil(Math.min(Math.max(deadline - now(), 0), WAIT_MAX));
    try {
      const reply = this.driver.call("LOCK.ACQUIRE", this.name, [this.#owner, this.ttl, ...this.options, "WAIT", ms], connection);
      await this.#untilReply(reply);
      await reply;
    } catch (error) {
      connection.disconnect();
      throw error;
    }
    this.driver.giveBack(connection);
  }

  async #untilReply(reply: Promise<unknown>): Promise<void> {
    const stop = this.#stop.signal;
    let [checked, queued] = [now(), true];
    for (;;) {
      if (await (stop.aborted || !queued ? settles(reply, RETRY_PAUSE) : settles(reply, QUEUE_CHECK, stop))) return;
      if (!queued) throw new Error("the node with the wait doesn't reply");
      if (stop.aborted) await this.#call("LOCK.CANCEL", this.#owner); // repeated, since it can overtake the wait
      if (!stop.aborted || now() - checked >= QUEUE_CHECK) [checked, queued] = [now(), await this.#queued()];
    }
  }

  /** Returns false if the cluster has dropped the wait, as it does when the node hangs. */
  async #queued(): Promise<boolean> {
    try {
      const info = fields(await this.#call("LOCK.INFO"));
      const owners = ((info.waiters ?? []) as unknown[]).map((waiter) => fields(waiter).owner);
      return owners.includes(this.#owner) || Number(info.waiting) > owners.length;
    } catch (error) {
      this.#failure = error;
      return !this.driver.closed; // the wait's own node may be well
    }
  }

  async #renew(lease: Lease): Promise<void> {
    for (let pause = 0; ; ) {
      await sleep(Math.max(lease.sent + this.ttl / 3 - now(), pause), this.#stop.signal);
      if (!lease.held) return;
      const sent = now();
      try {
        // LOCK.EXTEND alone also succeeds if a delayed copy of the request has acquired the lock again.
        const extended = Number(await this.#call("LOCK.EXTEND", this.#owner, this.ttl));
        if (extended && Number(await this.#call("LOCK.CHECK", lease.token))) lease.renewed(sent);
        else lease.end(TAKEN);
        [this.#failure, pause] = [undefined, 0];
      } catch (error) {
        [this.#failure, pause] = [error, Math.min(RETRY_PAUSE, this.ttl / 10)];
      }
    }
  }

  /** Retries a command for as long as a lease lasts. Returns whether the reply was 1, or undefined if there was none. */
  async #confirm(command: string, argument: string | number): Promise<boolean | undefined> {
    for (const until = now() + Math.max(this.ttl, CLEANUP_TIMEOUT); now() < until; await sleep(RETRY_PAUSE)) {
      try {
        return Number(await this.#call(command, argument)) === 1;
      } catch (error) {
        this.#failure = error;
        if (!transient(error)) break;
      }
    }
    return undefined;
  }
}

/** Returns a map of RESP3, a flat list of RESP2, or null as an object. */
function fields(reply: unknown): Record<string, unknown> {
  if (!Array.isArray(reply)) return { ...(reply as object | null) };
  const list: unknown[] = reply;
  return Object.fromEntries(list.flatMap((key, i) => (i % 2 ? [] : [[String(key), list[i + 1]]])));
}
