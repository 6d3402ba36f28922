// One acquisition, from its first command to its release. All times are in milliseconds.

import { type Arguments, type Command, type Connection, fields, type Priority } from "./connection.cjs";
import type { Driver } from "./driver.cjs";
import { LockHeldError, LockLostError, transient, UnavailableError } from "./errors.cjs";
import { Lease, lost, RELEASED, TAKEN } from "./grant.cjs";
import { Waiter } from "./queues.cjs";
import { now, onAbort, RETRY_PAUSE, settles, sleep } from "./time.cjs";

/** Added to the wait. */
const FAILOVER_TIMEOUT = 8_000;
/** How long a caller that has an error waits for the release. */
const CLEANUP_TIMEOUT = 3_000;
/** How often a wait checks that the cluster still has it. */
const QUEUE_CHECK = 5_000;

export type Names = [string, ...string[]];

/** Has one owner for all its commands, which makes their retries idempotent. */
export class Request {
  readonly #owner = crypto.randomUUID().replaceAll("-", "");
  readonly #stop = new AbortController();
  readonly #label: string;
  readonly #keys: Names;
  readonly #command: Command;
  readonly #waiter: Waiter;
  /** The last error of the driver. */
  #failure: unknown;
  /** The number of acquire commands that weren't refused. */
  #mayHold = 0;

  constructor(readonly driver: Driver, readonly names: Names, readonly ttl: number, options: Arguments, readonly atMost?: number) {
    this.#label = `lock ${JSON.stringify(names.length > 1 ? names : names[0])}`;
    this.#keys = names.map((name) => driver.client.prefix + name) as Names;
    this.#command = names.length > 1
      ? ["LOCK.ACQUIREALL", this.#owner, ttl, names.length, ...this.#keys]
      : ["LOCK.ACQUIRE", this.#keys[0], this.#owner, ttl, ...options];
    this.#waiter = new Waiter(names, options[0] === "SHARED");
  }

  /** Returns a lease that is being renewed. After an error or an abort it cleans up by itself. */
  async acquire(wait = Infinity, signal?: AbortSignal): Promise<Lease> {
    if (typeof wait !== "number" || !(wait >= 0)) throw new RangeError(`wait must be a number of at least 0, not ${wait}`);
    signal?.throwIfAborted();
    const stop = (): void => {
      this.#stop.abort();
      this.#waiter.wake();
    };
    const undo = [onAbort(signal, stop), this.driver.use(stop)];
    const obtained = this.#obtain(now() + wait);
    try {
      const settled = await settles(obtained, wait + FAILOVER_TIMEOUT, this.#stop.signal);
      const lease = settled && (await obtained);
      signal?.throwIfAborted();
      if (!lease) throw this.#unavailable();
      if (this.atMost) lease.limit(this.atMost);
      void this.#renew(lease).finally(this.driver.use()).finally(onAbort(signal, () => lease.interrupt(signal?.reason)));
      return lease;
    } catch (error) {
      stop();
      // A release must not overtake the request.
      const ended = obtained.then((lease) => lease.end(RELEASED), () => {});
      const released = ended.then(() => this.#mayHold > 0 && this.#confirm(() => this.#release()));
      if (!(error instanceof UnavailableError)) await settles(released, CLEANUP_TIMEOUT);
      throw error;
    } finally {
      for (const step of undo) step();
    }
  }

  /** Releases the lock, or only stops its renewal. Throws LockLostError if it was lost. failed has the error of the work. */
  async finish(lease: Lease, keep: boolean, failed?: ErrorOptions): Promise<void> {
    const left = lease.left();
    lease.end(RELEASED);
    this.#stop.abort(RELEASED);
    const reply = this.#confirm(() => (keep ? this.#check(lease, "release") : this.#release()));
    const confirmed = (await settles(reply, Math.max(CLEANUP_TIMEOUT, failed ? 0 : left))) ? await reply : undefined;
    const cause = failed ?? { cause: this.#failure };
    if (lease.reason !== RELEASED) throw lost(this.#label, lease.reason, cause);
    if (confirmed === false) throw lost(this.#label, TAKEN, cause);
    if (!confirmed && !failed) throw new LockLostError(`${this.#label} may be lost: no node confirmed the release`, cause);
  }

  async locked(): Promise<boolean> {
    const ask = async (): Promise<boolean> => (await this.#each("LOCK.TOKEN", "other", () => [])).includes(true);
    const reply = this.#confirm(ask, FAILOVER_TIMEOUT);
    const locked = (await settles(reply, FAILOVER_TIMEOUT)) ? await reply : undefined;
    if (locked === undefined) throw transient(this.#failure) ? this.#unavailable() : this.#failure;
    return locked;
  }

  #unavailable(): Error {
    const cause = this.#failure as Error | undefined;
    const message = `${this.#label}: no node served the request in time: ${cause?.message ?? "no reply"}`;
    return this.driver.client.closed(cause) ?? new UnavailableError(message, { cause });
  }

  async #obtain(deadline: number): Promise<Lease> {
    const [{ queues }, waiter, stop] = [this.driver, this.#waiter, this.#stop.signal];
    let lease: Lease | undefined;
    try {
      for (let granted = false; ; ) {
        // At its deadline each waiter tries once, which tells a held lock from an outage.
        while (queues.behind(waiter) && !waiter.invited && now() < deadline && !stop.aborted) {
          queues.join(waiter);
          await waiter.sleep(deadline - now());
        }
        stop.throwIfAborted();
        try {
          // After a wait, this returns a lease whose start is known.
          if ((lease = await this.#try(granted ? "renewal" : "other"))) return lease;
          if (now() >= deadline) throw new LockHeldError(`${this.#label} is held`);
          waiter.invited = false;
          queues.join(waiter);
          granted = !queues.behind(waiter) && !stop.aborted && (await this.#wait(deadline));
        } catch (error) {
          if (!transient(error)) throw error;
          this.#failure = error;
          waiter.invited = true; // it may hold the lock that the head waits for
          await sleep(RETRY_PAUSE, stop);
        }
      }
    } finally {
      queues.leave(waiter, lease !== undefined);
    }
  }

  /** Returns a lease, or undefined if the lock is held. */
  async #try(priority: Priority): Promise<Lease | undefined> {
    const sent = now();
    const tokens = await this.#tokens(this.driver.call(this.#command, priority));
    this.#failure = undefined;
    if (!tokens) return undefined;
    if (priority !== "renewal" && now() - sent > this.ttl / 3) return this.#try("renewal"); // it was queued behind other commands
    const lease = new Lease(this.names[0], tokens, this.ttl, sent);
    if (!lease.held) throw new Error("the lease ended before the reply arrived");
    return lease;
  }

  /** Returns the tokens in the reply to an acquire command, or undefined after a refusal. */
  async #tokens(sent: Promise<unknown>): Promise<Lease["tokens"] | undefined> {
    this.#mayHold++;
    const reply = await sent;
    if (!Array.isArray(reply)) return void this.#mayHold--;
    const tokens: unknown[] = reply.flat();
    return Object.freeze(Object.fromEntries(this.names.map((name, i) => [name, Number(tokens[i])])));
  }

  /** Waits in the cluster's queue or, without a connection, until the next poll. Reports whether the lock was granted. */
  async #wait(deadline: number): Promise<boolean> {
    const [{ queues }, waiter] = [this.driver, this.#waiter];
    const slot = queues.takeSlot(waiter);
    const connection = slot && this.driver.borrow();
    if (!connection) return waiter.sleep(Math.min(queues.pause(waiter), deadline - now())).then(() => false);
    const done = new AbortController();
    const undo = onAbort(this.#stop.signal, () => void this.#cancel(connection, done.signal));
    try {
      await connection.ready;
      connection.blocks = Math.ceil(Math.min(Math.max(deadline - now(), 1), slot));
      void this.#watch(connection, done.signal);
      const granted = (await this.#tokens(connection.call([...this.#command, "WAIT", connection.blocks]))) !== undefined;
      queues.passSlot(waiter);
      return granted;
    } catch (error) {
      if (!connection.error) throw error;
      return false; // the main connection decides whether that is an error
    } finally {
      undo();
      done.abort(null);
      this.driver.giveBack(connection);
    }
  }

  /** Closes the connection if the cluster has dropped its wait, as it does when the node hangs. */
  async #watch(connection: Connection, done: AbortSignal): Promise<void> {
    for (let queued = true; ; ) {
      await sleep(queued ? QUEUE_CHECK : RETRY_PAUSE, done);
      if (done.aborted) return;
      if (!queued) return connection.close();
      queued = await this.driver.call(["LOCK.INFO", this.#keys[0]]).then(fields).then(({ waiters, waiting }) => {
        const owners = ((waiters ?? []) as unknown[]).map((waiter) => fields(waiter).owner);
        return owners.includes(this.#owner) || Number(waiting) > owners.length;
      }, () => true); // the wait's own node may be well
    }
  }

  /** Ends a wait. The command is repeated, since it can overtake the wait. */
  async #cancel(connection: Connection, done: AbortSignal): Promise<void> {
    for (const until = now() + CLEANUP_TIMEOUT; !done.aborted; await sleep(RETRY_PAUSE, done)) {
      if (now() > until) return connection.close();
      await this.driver.call(["LOCK.CANCEL", this.#keys[0], this.#owner], "release").catch(() => done.aborted || connection.close());
    }
  }

  async #renew(lease: Lease): Promise<void> {
    for (let pause = 0; lease.held; ) {
      await sleep(Math.max(lease.sent + this.ttl / 3 - now(), pause), this.#stop.signal, { ref: false });
      if (!lease.held) return;
      const sent = now();
      try {
        // LOCK.EXTEND alone also succeeds if a delayed copy of the request has acquired the lock again.
        const extended = await this.#each("LOCK.EXTEND", "renewal", () => [this.#owner, this.ttl]);
        if (extended.every(Boolean) && (await this.#check(lease, "renewal"))) lease.renewed(sent);
        else lease.end(TAKEN);
        [this.#failure, pause] = [undefined, 0];
      } catch (error) {
        [this.#failure, pause] = [error, Math.min(RETRY_PAUSE, this.ttl / 10)];
      }
    }
  }

  async #check(lease: Lease, priority: Priority): Promise<boolean> {
    return (await this.#each("LOCK.CHECK", priority, (name) => [lease.tokens[name]!])).every(Boolean);
  }

  async #release(): Promise<boolean> {
    const released = await this.#each("LOCK.RELEASE", "release", () => [this.#owner]);
    this.driver.queues.released(this.names);
    return released.every(Boolean);
  }

  /** Sends a command for each name. Returns which replies were positive. */
  async #each(command: string, priority: Priority, args: (name: string) => Arguments): Promise<boolean[]> {
    const replies = this.names.map((name, i) => this.driver.call([command, this.#keys[i]!, ...args(name)], priority));
    return (await Promise.all(replies)).map((reply) => Number(reply) > 0);
  }

  /** Retries commands, by default for as long as a lease lasts. Returns their result, or undefined if there was none. */
  async #confirm(send: () => Promise<boolean>, limit = Math.max(this.ttl, CLEANUP_TIMEOUT)): Promise<boolean | undefined> {
    for (const until = now() + limit; now() < until; await sleep(RETRY_PAUSE)) {
      try {
        return await send();
      } catch (error) {
        this.#failure = error;
        if (!transient(error)) break;
      }
    }
    return undefined;
  }
}
