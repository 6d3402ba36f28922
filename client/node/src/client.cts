// The settings and the state of the application's client.

import type { Cluster, Redis } from "ioredis";
import { Choice } from "./cluster.cjs";
import { Database } from "./database.cjs";
import { LockError } from "./errors.cjs";
import { isClosing, nodeClient } from "./internals.cjs";
import { Login } from "./login.cjs";
import { FAILOVER_DELAY_MAX, FAILOVER_DELAY_MIN, FAILOVER_DELAY_PART, TIMEOUT } from "./time.cjs";

/** In milliseconds. It bounds the dials that are open at a time. */
const CONNECT_TIMEOUT_MAX = 30_000;

/** Returns "host:pid", without the characters that CLIENT SETNAME refuses. */
function defaultName(): string {
  const host = process.getBuiltinModule("node:os").hostname(); // an ESM bundle has no require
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
  readonly database: Database;
  readonly login: Login;
  readonly choice = new Choice();
  readonly #warnings = new Set<string>();
  /** ioredis 5 can keep manuallyClosing from before a connect(). */
  #staleFlag: boolean;
  /** The ACL forbids CLIENT SETNAME. Each further attempt would be logged. */
  #nameRefused = false;

  static of(redis: Redis | Cluster): Client {
    if (typeof redis?.call !== "function" || typeof redis.duplicate !== "function") throw new TypeError("not a client of ioredis");
    if (!clients.has(redis)) clients.set(redis, new Client(redis));
    return clients.get(redis)!;
  }

  private constructor(readonly redis: Redis | Cluster) {
    this.prefix = String(redis.options.keyPrefix ?? "");
    this.model = "nodes" in redis ? nodeClient(redis) : redis;
    this.database = new Database(redis);
    this.login = new Login(redis);
    this.#staleFlag = isClosing(redis);
    redis.on("connect", () => (this.#staleFlag = isClosing(redis)));
    redis.on("end", () => this.onEnd.forEach((listener) => listener()));
  }

  /** In milliseconds. */
  get timeouts(): { connect: number; reply: number } {
    const { connectTimeout, socketTimeout = 0, commandTimeout = 0 } = this.model.options;
    const connect = Math.min(Math.max(connectTimeout || Infinity, TIMEOUT), CONNECT_TIMEOUT_MAX);
    return { connect, reply: Math.max(socketTimeout, commandTimeout, TIMEOUT) };
  }

  /** Returns the failover delay of a command that is useless after so many milliseconds. */
  failoverDelay(limit: number): number {
    const { connectTimeout, socketTimeout, commandTimeout } = this.model.options;
    const own = [connectTimeout, socketTimeout, commandTimeout].map((timeout) => timeout || Infinity);
    return Math.max(Math.min(limit * FAILOVER_DELAY_PART, FAILOVER_DELAY_MAX, ...own), FAILOVER_DELAY_MIN);
  }

  /** Logs a message once. */
  warn(message: string, detail: string): void {
    if (!this.#warnings.has(message)) process.emitWarning(`${message}: ${detail}`, "RedfenceWarning");
    this.#warnings.add(message);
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
    const closing = isClosing(this.redis) && (status === "ready" ? !this.#staleFlag : /^(re|dis)connecting$/.test(status));
    return status === "end" || closing ? new LockError("the client of ioredis is closed", { cause }) : undefined;
  }
}
