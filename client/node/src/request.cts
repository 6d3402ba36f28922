// One acquisition, from its first command to its release. All times are in milliseconds.

import { type Arguments, type Attempt, type Command, type Connection, fields, type Priority } from "./connection.cjs";
import { Driver } from "./driver.cjs";
import { LockHeldError, LockLostError, replyOf, transient, UnavailableError } from "./errors.cjs";
import { CLOSED, Lease, lost, RELEASED, TAKEN } from "./grant.cjs";
import { now, onAbort, RETRY_PAUSE, settles, sleep, waitTime } from "./time.cjs";
import { flushed, lastPending } from "./writes.cjs";

/** Added to the wait. */
export const FAILOVER_TIMEOUT = 8_000;
/** How long a caller that has an error waits for the release, and how long a release outlives the client. */
const CLEANUP_TIMEOUT = 3_000;
/** How often a blocking wait checks that the cluster still has it. */
const QUEUE_CHECK = 5_000;

export type Names = [string, ...string[]];
type Sent = Attempt & { sent: number; connection: Connection };

/** Has one owner for all its commands, which makes their retries idempotent. */
export class Request {
  readonly #owner = crypto.randomUUID().replaceAll("-", "");
  readonly #stop = new AbortController();
  readonly #label: string;
  readonly #keys: Names;
  readonly #command: Command;
  #polls = 0;
  /** The last error of the driver. */
  #failure: unknown;
  /** The number of acquire commands that were sent and not refused. */
  #mayHold = 0;
  /** An acquire command got no reply, so a hung node may still run it. */
  #orphaned = false;
  /** When it resumed after a handover. If the event loop was blocked until then, it needs time for another attempt. */
  #handedOver = 0;
  /** The release has begun. It outlives a close of the client, and so do the renewals until then. */
  #finishing = false;
  #mayBorrow: Promise<boolean> | undefined;
  /** The application's pending commands at the time of the grant. */
  #earlier: ReturnType<typeof lastPending> = [];

  constructor(private driver: Driver, readonly names: Names, readonly ttl: number, options: Arguments, readonly atMost?: number) {
    this.#label = `lock ${JSON.stringify(names.length > 1 ? names : names[0])}`;
    this.#keys = names.map((name) => driver.client.prefix + name) as Names;
    this.#command = names.length > 1
      ? ["LOCK.ACQUIREALL", this.#owner, ttl, names.length, ...this.#keys]
      : ["LOCK.ACQUIRE", this.#keys[0], this.#owner, ttl, ...options];
  }

  /** Returns a lease that is being renewed. After an error or an abort it cleans up by itself. */
  async acquire(wait: number, signal?: AbortSignal): Promise<Lease> {
    signal?.throwIfAborted();
    let abandoned: Promise<void> | undefined;
    const abandon = (): Promise<void> => (abandoned ??= this.#abandon(obtained));
    const undo = [onAbort(signal, () => this.#stop.abort()), this.driver.use(() => void abandon())];
    const obtained = this.#obtain(now() + wait);
    try {
      const settled = await settles(obtained, wait + FAILOVER_TIMEOUT, this.#stop.signal) ||
        (this.#handedOver > 0 && await settles(obtained, this.#handedOver + FAILOVER_TIMEOUT - now(), this.#stop.signal));
      const lease = settled && (await obtained);
      signal?.throwIfAborted();
      if (!lease || this.driver.client.closed()) throw this.#unavailable();
      this.#earlier = lastPending(this.driver.client.redis);
      if (this.atMost) lease.limit(this.atMost);
      const onClose = (): void => {
        if (!this.#finishing) lease.end(CLOSED);
      };
      void this.#renew(lease).finally(this.driver.use(onClose)).finally(onAbort(signal, () => lease.interrupt(signal?.reason)));
      return lease;
    } catch (error) {
      const released = abandon();
      if (!(error instanceof UnavailableError || this.driver.client.closed())) await released;
      throw error;
    } finally {
      for (const step of undo) step();
    }
  }

  /** Ends the request, and releases what it may have acquired. The release must not overtake the request. */
  async #abandon(obtained: Promise<Lease>): Promise<void> {
    this.#stop.abort();
    const ended = obtained.then((lease) => lease.end(RELEASED), () => {});
    const released = ended.then(() => this.#mayHold > 0 && this.#confirm(() => this.#release()));
    if (this.#mayHold === 0) return;
    this.driver.outliveClient(released, CLEANUP_TIMEOUT);
    await settles(released, CLEANUP_TIMEOUT); // its timer keeps the process alive
  }

  /** Releases the lock, or only stops its renewal. Throws LockLostError if it was lost. failed has the error of the work. */
  async finish(lease: Lease, keep: boolean, flushTimeout: number | undefined, failed?: ErrorOptions): Promise<void> {
    this.#finishing = true;
    const writes = !keep && flushed(this.driver.client.redis, this.#earlier, this.ttl, flushTimeout);
    if (writes && lease.held) lease.limit(Infinity); // the work has ended in time
    const ended = writes ? writes.then(() => this.#end(lease, keep, failed)) : this.#end(lease, keep, failed);
    if (!this.driver.client.closed()) this.driver.outliveClient(ended, writes ? Infinity : CLEANUP_TIMEOUT);
    return ended;
  }

  async #end(lease: Lease, keep: boolean, failed?: ErrorOptions): Promise<void> {
    const left = lease.left();
    lease.end(RELEASED);
    this.#stop.abort(RELEASED);
    const reply = this.#confirm(() => (keep ? this.#check(lease, "handover") : this.#release()));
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
    const cause = (this.#failure as Error | undefined) ?? this.driver.client.choice.refusal; // the search may still wait for a hung node
    const message = `${this.#label}: no node served the request in time: ${cause?.message ?? "no reply"}`;
    return this.driver.client.closed(cause) ?? new UnavailableError(message, { cause });
  }

  async #obtain(deadline: number): Promise<Lease> {
    const stop = this.#stop.signal;
    for (let priority: Priority = "other"; ; ) {
      stop.throwIfAborted();
      try {
        // A busy event loop that misses one reservation may miss them all. So it then blocks, and the node takes the lock for it.
        const reserved: boolean = priority === "handover";
        const { reply, notice, leave, refusal, sent }: Sent = await this.#attempt(priority, deadline);
        this.#failure = undefined;
        if (Array.isArray(reply)) {
          if (priority === "renewal" || now() - sent <= this.ttl / 3) return this.#lease(reply.flat(), sent);
          priority = "renewal"; // it was queued behind other commands
          continue;
        }
        if (refusal) this.driver.fallback.warn(refusal);
        const status: Lease | string | void = notice && (await this.#wait(notice, leave));
        if (status instanceof Lease) return status;
        priority = status === "READY" ? "handover" : "other";
        stop.throwIfAborted(); // the owner may have a reservation
        this.#mayHold--;
        if (notice) continue; // also at the deadline: one more attempt tells a held lock from an outage
        if (now() >= deadline) throw new LockHeldError(`${this.#label} is held`);
        // After a grant, the next attempt returns a lease whose start is known.
        if (await this.#fallBack(deadline, reserved)) priority = "renewal";
      } catch (error) {
        if (stop.aborted || !transient(error)) throw error;
        this.#failure = error;
        await settles(this.driver.retryPause(), Infinity, stop);
      }
    }
  }

  /**
   * Returns the status of a wait, or the lease from a handover: a holder of this client has the acquire sent behind its release, which saves
   * the round trip after the notice. If another client is next, the waiter just keeps its place.
   */
  async #wait(notice: Promise<string | void>, leave: Attempt["leave"]): Promise<Lease | string | void> {
    const [{ queues }, [key]] = [this.driver, this.#keys];
    let offered: Promise<Sent | void> | undefined;
    const offer = (): boolean => {
      if (offered || this.#stop.signal.aborted) return false;
      offered = this.#attempt("handover", Infinity).then((attempt) => {
        if (Array.isArray(attempt.reply)) {
          leave?.("READY"); // no notice comes if the reservation was for the owner's earlier place on a dead node
          return attempt;
        }
        this.#mayHold--;
        return (offered = undefined);
      }, () => {});
      return true;
    };
    const queue = queues.get(key) ?? new Set();
    queues.set(key, queue.add(offer));
    const status = await notice;
    if (queue.delete(offer) && queue.size === 0) queues.delete(key);
    const taken = status === "READY" && (await offered); // after a fault, a delay would change the order of the waiters
    if (!taken) return status;
    await taken.connection.yield(); // the last holder's caller goes first, since it may block the event loop
    this.#handedOver = now();
    return now() - taken.sent <= this.ttl / 3 ? this.#lease((taken.reply as unknown[]).flat(), taken.sent) : status;
  }

  #attempt(priority: Priority, deadline: number): Promise<Sent> {
    return this.#send(Math.min(this.ttl, deadline + FAILOVER_TIMEOUT - now()), async (connection) => {
      if (this.#stop.signal.aborted || this.driver.client.closed()) throw this.#unavailable(); // a release may keep the connection open
      this.#mayHold++;
      const [sent, until] = [now(), priority === "handover" ? 0 : deadline];
      try {
        return { sent, connection, ...(await connection.acquire(this.#command, priority, until, this.#stop.signal)) };
      } catch (error) {
        this.#orphaned ||= transient(error);
        throw error;
      }
    });
  }

  /**
   * After NOPERM, the request moves to the application's client, which may have another user. After NOPERM there, it moves back.
   * patience limits the wait to learn that user, which a BLPOP of the application delays.
   */
  #send<T>(limit: number, request: (main: Connection) => Promise<T>, patience = Infinity): Promise<T> {
    const { driver } = this;
    return driver.send(this.#keys[0], limit, request).catch(async (error: unknown) => {
      if (!replyOf(error).startsWith("NOPERM")) throw error;
      const other = !driver.identity.borrows && (this.#mayBorrow ??= driver.client.database.hasOtherUser(driver.identity.user));
      const borrows = other && (await settles(other, patience)) && (await other);
      this.driver = Driver.of(driver.client, { ...driver.identity, borrows });
      if (!borrows) throw error;
      return this.#send(limit, request);
    });
  }

  #call(command: Command, priority?: Priority): Promise<unknown> {
    return this.driver.send(this.#keys[0], this.ttl, (connection) => connection.call(command, priority));
  }

  #lease(tokens: unknown[], sent: number): Lease {
    const byName = Object.fromEntries(this.names.map((name, i) => [name, Number(tokens[i])]));
    const lease = new Lease(this.names[0], Object.freeze(byName), this.ttl, sent);
    if (!lease.held) throw new Error("the lease ended before the reply arrived");
    return lease;
  }

  /** Waits on a connection of its own or, without one, until the next attempt. Reports whether the lock was granted. */
  async #fallBack(deadline: number, mayBlock: boolean): Promise<boolean> {
    const { fallback } = this.driver;
    const connection = mayBlock && fallback.mayBlock && this.driver.takeSpare();
    if (!connection) return fallback.pause(this.#polls++, deadline - now(), this.#stop.signal).then(() => false);
    fallback.blocking++;
    const done = new AbortController();
    const undo = onAbort(this.#stop.signal, () => void this.#cancel(connection, done.signal));
    try {
      await connection.ready;
      this.#stop.signal.throwIfAborted();
      connection.blocks = waitTime(deadline);
      void this.#watch(connection, done.signal);
      this.#mayHold++;
      const granted = Array.isArray(await connection.call([...this.#command, "WAIT", connection.blocks]));
      if (!granted) this.#mayHold--;
      return granted;
    } catch (error) {
      if (!connection.error) throw error;
      this.#orphaned = true;
      return false; // the main connection decides whether that is an error
    } finally {
      undo();
      done.abort(null);
      fallback.blocking--;
      this.driver.giveBack(connection);
    }
  }

  /** Closes the connection if the cluster has dropped its wait, as it does when the node hangs. */
  async #watch(connection: Connection, done: AbortSignal): Promise<void> {
    for (let queued = true; ; ) {
      await sleep(queued ? QUEUE_CHECK : RETRY_PAUSE, done);
      if (done.aborted) return;
      if (!queued) return connection.close();
      queued = await this.#call(["LOCK.INFO", this.#keys[0]]).then(fields).then(({ waiters, waiting }) => {
        const owners = ((waiters ?? []) as unknown[]).map((waiter) => fields(waiter).owner);
        return owners.includes(this.#owner) || Number(waiting) > owners.length;
      }, () => true);
    }
  }

  /** Ends a blocking wait. The command is repeated, since it can overtake the wait. */
  async #cancel(connection: Connection, done: AbortSignal): Promise<void> {
    for (const until = now() + CLEANUP_TIMEOUT; !done.aborted; await sleep(RETRY_PAUSE, done)) {
      if (now() > until) return connection.close();
      await this.#call(["LOCK.CANCEL", this.#keys[0], this.#owner], "handover").catch(() => done.aborted || connection.close());
    }
  }

  async #renew(lease: Lease): Promise<void> {
    const home = this.driver; // each renewal begins there, since a NOPERM may be brief
    for (let pause = 0; lease.held; ) {
      await sleep(Math.max(lease.sent + this.ttl / 3 - now(), pause), this.#stop.signal, { ref: false });
      if (!lease.held) return;
      const sent = now();
      try {
        // LOCK.EXTEND alone also succeeds if a delayed copy of the request has acquired the lock again.
        const extended = await this.#each("LOCK.EXTEND", "renewal", () => [this.#owner, this.ttl]);
        if (extended.every(Boolean) && (await this.#check(lease, "renewal"))) lease.renewed(sent);
        else lease.end(TAKEN);
        [this.driver, this.#failure, pause] = [home, undefined, 0];
      } catch (error) {
        [this.#failure, pause] = [error, Math.min(RETRY_PAUSE, this.ttl / 10)];
      }
    }
  }

  async #check(lease: Lease, priority: Priority): Promise<boolean> {
    return (await this.#each("LOCK.CHECK", priority, (name) => [lease.tokens[name]!])).every(Boolean);
  }

  async #release(): Promise<boolean> {
    // FINAL has the cluster refuse the owner from now on.
    const released = this.#each("LOCK.RELEASE", "handover", () => (this.#orphaned ? [this.#owner, "FINAL"] : [this.#owner]));
    // Of several readers only the last one frees the lock.
    if (this.#command[4] !== "SHARED") for (const offer of this.driver.queues.get(this.#keys[0]) ?? []) if (offer()) break;
    return (await released).every(Boolean);
  }

  /** Sends a command for each name. Returns which replies were positive. */
  async #each(command: string, priority: Priority, args: (name: string) => Arguments): Promise<boolean[]> {
    const patience = priority === "renewal" ? Math.min(RETRY_PAUSE, this.ttl / 10) : Infinity;
    const replies = this.names.map((name, i) =>
      this.#send(this.ttl, (main) => main.call([command, this.#keys[i]!, ...args(name)], priority), patience));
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
