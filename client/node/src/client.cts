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

/** Returns "host:pid", without the characters that CLIENT SETNAME refuses. */
function defaultName(): string {
  let host = process.env.HOSTNAME;
  try {
    host = process.getBuiltinModule("node:os").hostname(); // an ESM bundle has no require
  } catch {
    // Node 21 to 22.2 lack getBuiltinModule.
  }
  return `${(host || "unknown").replace(/[^!-~]/gu, "_")}:${process.pid}`;
}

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
  /** The ACL forbids CLIENT SETNAME. Each further attempt would be logged. */
  #nameRefused = false;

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

  /** Names a connection of this package, unless its settings have a name. It never rejects. */
  async setName(connection: Redis): Promise<void> {
    if (connection.options.connectionName || this.#nameRefused) return;
    await connection.client("SETNAME", defaultName()).catch((error: Error) => (this.#nameRefused ||= error.message.startsWith("NOPERM")));
  }

  /** Returns an error if the application has closed the client, or it has given up reconnecting. */
  closed(cause?: unknown): LockError | undefined {
    const { status } = this.redis;
    // After disconnect() between two attempts ioredis 5 never reaches "end".
    const closing = internals(this.redis).manuallyClosing && (status === "ready" ? !this.#staleFlag : /^(re|dis)connecting$/.test(status));
    return status === "end" || closing ? new LockError("the client of ioredis is closed", { cause }) : undefined;
  }
}
