// The settings and the state of the application's client, which gets no command from this package.

import type { Cluster, Redis, RedisOptions } from "ioredis";
import { LockError } from "./errors.cjs";

/** The private members of ioredis that this package uses. */
interface Internals {
  manuallyClosing?: boolean;
  prevCondition?: Redis["condition"];
  connector: { sentinelIterator?: { sentinels: RedisOptions[] } };
  connectionPool: { constructor: new (options: RedisOptions) => { findOrCreate(node: RedisOptions): Redis } };
  resolveStartupNodeHostnames(): Promise<RedisOptions[]>;
}

export const internals = (redis: Redis | Cluster): Internals => redis as unknown as Internals;

const clients = new WeakMap<Redis | Cluster, Client>();

export class Client {
  /** Called when the client has ended. */
  readonly onEnd: (() => void)[] = [];
  /** ioredis adds its keyPrefix only to the commands that it knows. */
  readonly prefix: string;
  /** Has the settings for a connection to a node. */
  readonly model: Redis;
  /** ioredis 5 can keep manuallyClosing from before a connect(). */
  #staleFlag: boolean | undefined;

  static of(redis: Redis | Cluster): Client {
    if (typeof redis?.call !== "function" || typeof redis.duplicate !== "function") throw new TypeError("not a client of ioredis");
    if (!clients.has(redis)) clients.set(redis, new Client(redis));
    return clients.get(redis)!;
  }

  private constructor(readonly redis: Redis | Cluster) {
    this.prefix = String(redis.options.keyPrefix ?? "");
    // A Cluster has no nodes while it is lazy or failing, and an import might find another version of ioredis.
    this.model = "nodes" in redis
      ? new (internals(redis).connectionPool.constructor)({ ...redis.options.redisOptions, lazyConnect: true }).findOrCreate({})
      : redis;
    this.#staleFlag = internals(redis).manuallyClosing;
    redis.on("connect", () => (this.#staleFlag = internals(redis).manuallyClosing));
    redis.on("end", () => this.onEnd.forEach((listener) => listener()));
  }

  get db(): number {
    // select() changes only the condition, which ioredis 5 sets aside while it reconnects.
    return (internals(this.model).prevCondition ?? this.model.condition)?.select ?? this.model.options.db ?? 0;
  }

  /** Returns an error if the application has closed the client, or it has given up reconnecting. */
  closed(cause?: unknown): LockError | undefined {
    const { status } = this.redis;
    // After disconnect() between two attempts ioredis 5 never reaches "end".
    const closing = internals(this.redis).manuallyClosing && (status === "ready" ? !this.#staleFlag : /^(re|dis)connecting$/.test(status));
    return status === "end" || closing ? new LockError("the client of ioredis is closed", { cause }) : undefined;
  }
}
