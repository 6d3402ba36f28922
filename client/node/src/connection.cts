// A pipelined connection to one node. It never reconnects or resends: a fault fails all its commands, and ends its waits.

import type { Redis, RedisOptions } from "ioredis";
import { nodeFault, replyOf, tooMany } from "./errors.cjs";
import { now, onAbort, waitTime } from "./time.cjs";

/** Milliseconds of silence after which a node counts as hung. */
export const REPLY_TIMEOUT = 3_000;
/** The number of commands that a renewal can find ahead of it, apart from other renewals. */
const IN_FLIGHT_MAX = 64;
/** Milliseconds for which LOCK.POLL blocks. Its reply shows that the node is alive. */
const POLL_TIME = 1_000;

/** Replaces these settings of the application's client. */
const SETTINGS: RedisOptions = {
  db: 0, // ioredis would continue after a refused SELECT
  lazyConnect: true,
  enableOfflineQueue: true,
  enableReadyCheck: false,
  enableAutoPipelining: false,
  commandTimeout: undefined,
  socketTimeout: undefined,
  disconnectTimeout: 0,
  retryStrategy: () => null,
  reconnectOnError: null,
  readOnly: false,
};

export type Arguments = (string | number)[];
export type Command = [string, ...Arguments];
/** The order in which commands are sent. A handover is a release, the end of a wait, or the acquire of a reserved lock. */
export type Priority = "renewal" | "handover" | "other";

/** The result of an acquire command. If it has joined the queue, notice resolves at the end of the wait, with its status if there is one. */
export interface Attempt {
  reply?: unknown;
  notice?: Promise<string | void>;
}

export class Connection {
  /** Why it was closed. */
  error: Error | undefined;
  /** Milliseconds for which the current command may block. */
  blocks = 0;
  /** The node is too old for ASYNC, or the user may not use it. */
  blockingOnly = false;
  readonly ready: Promise<unknown>;
  readonly #redis: Redis;
  /** Rejects each call that has no result yet. */
  readonly #pending = new Set<(error: Error) => void>();
  readonly #unsent = { handover: new Set<() => void>(), other: new Set<() => void>() };
  /** Ends each open wait, by its id. */
  readonly #waits = new Map<string, (status?: string) => void>();
  #nextId = 0;
  #pollDue = false;
  #polls = 0;
  #inFlight = 0;
  #silence = 0;

  constructor(model: Redis, readonly node: RedisOptions, db: number, readonly setName?: (redis: Redis) => Promise<void>) {
    this.#redis = model.duplicate<object>({ ...node, ...SETTINGS });
    this.ready = this.#schedule(() => this.#connect(db), "other");
    this.ready.catch((error: Error) => this.close(error));
  }

  async call([name, ...args]: Command, priority: Priority = "other"): Promise<unknown> {
    await this.ready;
    return this.#schedule(() => this.#redis.call(name, ...args), priority);
  }

  /** Sends an acquire command. If the node allows it, that waits in the queue until the deadline or the signal, and blocks nothing. */
  async acquire(command: Command, priority: Priority, deadline: number, signal: AbortSignal): Promise<Attempt> {
    const send = async (): Promise<Attempt> => {
      if (signal.aborted) return {};
      if (this.blockingOnly || now() >= deadline) return { reply: await this.#redis.call(...command) };
      const id = String(this.#nextId++);
      try {
        const reply = await this.#redis.call(...command, "WAIT", waitTime(deadline), "ASYNC", id);
        return reply === "WAITING" && !this.error ? { notice: this.#notice(id, signal) } : { reply };
      } catch (error) {
        if (replyOf(error).startsWith("WAITFULL")) return {};
        if (!/^(ERR syntax error|NOPERM ASYNC)/.test(replyOf(error))) throw error;
        this.blockingOnly = true;
        this.#pollSoon();
        return send();
      }
    };
    await this.ready;
    return this.#schedule(send, priority);
  }

  close(error = new Error("the connection was closed")): void {
    if (this.error) return;
    this.error = error;
    this.#redis.disconnect();
    this.#redis.stream?.destroy();
    for (const end of this.#waits.values()) end();
    for (const reject of this.#pending) reject(error);
  }

  /** Milliseconds since the last reply, or 0 during a command. */
  get idle(): number {
    return this.#pending.size > 0 ? 0 : this.#silence;
  }

  /** Advances the timeout. With a clock, a blocked event loop would look like a hung node. */
  tick(ms: number): void {
    this.#silence += ms;
    const timeout = REPLY_TIMEOUT + (this.#polls > 0 ? POLL_TIME : this.blocks);
    if (!this.idle && this.#silence > timeout) this.close(new Error("timed out waiting for the node's reply"));
  }

  async #connect(db: number): Promise<void> {
    const redis = this.#redis.on("error", (error: Error) => this.close(error)).on("end", () => this.close());
    redis.on("connect", () => {
      // ioredis 6 drops the reply of a full node, which closes the connection during the handshake.
      redis.stream.unref().once("data", (reply) => tooMany(reply) && this.close(new Error(String(reply).slice(1).trim())));
    });
    await redis.connect();
    // ioredis 5 doesn't wait for the reply to AUTH. After a refusal, commands would run as the default user.
    await Promise.all([db ? redis.select(db) : redis.ping().catch(() => {}), this.setName?.(redis)]);
  }

  async #notice(id: string, signal: AbortSignal): Promise<string | void> {
    const notice = new Promise<string | void>((end) => this.#waits.set(id, end));
    const undo = onAbort(signal, () => {
      this.call(["LOCK.LEAVE", id], "handover").catch(() => this.close());
      this.#waits.get(id)?.();
    });
    if (this.#waits.size === 1) this.#pollSoon();
    const status = await notice;
    this.#waits.delete(id);
    undo();
    return status;
  }

  /** Ends the current burst of commands with LOCK.POLL if waits are open. Any command ends the poll before it. */
  #pollSoon(): void {
    if (this.#pollDue || this.#waits.size === 0) return;
    this.#pollDue = true;
    this.#redis.stream.cork(); // the commands of one write share a commit
    process.nextTick(() => {
      // An error of the poll, such as NOPERM, must not become that of the other commands.
      this.#poll().catch(() => this.close());
      this.#redis.stream.uncork();
      this.#pollDue = false;
    });
  }

  async #poll(): Promise<void> {
    this.#polls++;
    const notices = (await this.#schedule(() => this.#redis.call("LOCK.POLL", POLL_TIME), "renewal")) as string[];
    for (let i = 0; i < notices.length; i += 2) this.#waits.get(notices[i]!)?.(notices[i + 1]);
    if (--this.#polls === 0) this.#pollSoon();
  }

  #schedule<T>(request: () => Promise<T>, priority: Priority): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.error) return reject(this.error);
      if (this.#pending.size === 0) this.#silence = 0;
      this.#pending.add(reject);
      const weight = priority === "renewal" ? 0 : 1;
      const send = (): void => {
        this.#inFlight += weight;
        this.#pollSoon();
        void request().then(resolve, (error: Error) => (nodeFault(error) ? this.close(error) : reject(error))).then(() => {
          this.#inFlight -= weight;
          this.#silence = 0;
          this.#pending.delete(reject);
          this.#flush();
        });
      };
      if (priority === "renewal") return send();
      this.#unsent[priority].add(send);
      this.#flush();
    });
  }

  #flush(): void {
    for (const queue of [this.#unsent.handover, this.#unsent.other]) {
      for (const send of queue) {
        if (this.error || this.#inFlight >= IN_FLIGHT_MAX) return;
        queue.delete(send);
        send();
      }
    }
  }
}

/** Returns a map of RESP3, a flat list of RESP2, or null as an object. */
export function fields(reply: unknown): Record<string, unknown> {
  if (!Array.isArray(reply)) return { ...(reply as object | null) };
  const list: unknown[] = reply;
  return Object.fromEntries(list.flatMap((key, i) => (i % 2 ? [] : [[String(key), list[i + 1]]])));
}
