// A pipelined connection to one node. It never reconnects or resends: a fault fails all its commands.

import type { Redis, RedisOptions } from "ioredis";
import { nodeFault, tooMany } from "./errors.cjs";

/** Milliseconds of silence after which a node counts as hung. */
export const REPLY_TIMEOUT = 3_000;
/** The number of commands that a renewal can find ahead of it, apart from other renewals. */
const IN_FLIGHT_MAX = 64;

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
/** The order in which commands are sent. */
export type Priority = "renewal" | "release" | "other";

export class Connection {
  /** Why it was closed. */
  error: Error | undefined;
  /** Milliseconds for which the current command may block. */
  blocks = 0;
  readonly ready: Promise<unknown>;
  readonly #redis: Redis;
  /** Rejects each call that has no result yet. */
  readonly #pending = new Set<(error: Error) => void>();
  readonly #unsent = { release: new Set<() => void>(), other: new Set<() => void>() };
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

  close(error = new Error("the connection was closed")): void {
    if (this.error) return;
    this.error = error;
    this.#redis.disconnect();
    this.#redis.stream?.destroy();
    for (const reject of this.#pending) reject(error);
  }

  /** Milliseconds since the last reply, or 0 during a command. */
  get idle(): number {
    return this.#pending.size > 0 ? 0 : this.#silence;
  }

  /** Advances the timeout. With a clock, a blocked event loop would look like a hung node. */
  tick(ms: number): void {
    this.#silence += ms;
    if (!this.idle && this.#silence > this.blocks + REPLY_TIMEOUT) this.close(new Error("timed out waiting for the node's reply"));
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

  #schedule(request: () => Promise<unknown>, priority: Priority): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (this.error) return reject(this.error);
      if (this.#pending.size === 0) this.#silence = 0;
      this.#pending.add(reject);
      const weight = priority === "renewal" ? 0 : 1;
      const send = (): void => {
        this.#inFlight += weight;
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
    for (const queue of [this.#unsent.release, this.#unsent.other]) {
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
