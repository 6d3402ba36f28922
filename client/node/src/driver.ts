// The user's client, and the connections that requests wait on.

import type { Cluster, Redis } from "ioredis";
import { LockError } from "./errors.js";

/** Milliseconds for which a connection is kept for the next wait. */
const IDLE_MAX = 1000;

export type Arguments = (string | number)[];

export class Driver {
  readonly #client: Redis | Cluster;
  readonly #idle = new Map<Redis, NodeJS.Timeout>();
  /** ioredis adds its keyPrefix only to the commands that it knows. */
  readonly #prefix: string;

  constructor(client: Redis | Cluster) {
    if (typeof client?.call !== "function" || typeof client.duplicate !== "function") throw new TypeError("not a client of ioredis");
    this.#client = client;
    this.#prefix = String(client.options.keyPrefix ?? "");
  }

  /** Sends a command about a lock, by default through the user's client. */
  async call(command: string, name: string, args: Arguments, connection: Redis | Cluster = this.#client): Promise<unknown> {
    try {
      return await connection.call(command, this.#prefix + name, ...args);
    } catch (cause) {
      throw this.closed ? new LockError("the client of ioredis is closed", { cause }) : cause;
    }
  }

  /** Whether the user has closed the client, or it has given up reconnecting. */
  get closed(): boolean {
    return this.#client.status === "end";
  }

  /** Returns a connection with the settings of the user's client, but without timeouts for replies, and without retries. */
  borrow(): Redis {
    for (const [connection, timer] of this.#idle) {
      clearTimeout(timer);
      this.#idle.delete(connection);
      if (connection.status === "ready") return connection;
    }
    const model = "nodes" in this.#client ? this.#client.nodes("master")[0] : this.#client;
    if (!model) throw new Error("the cluster has no known master");
    const connection = model.duplicate({
      lazyConnect: true,
      enableOfflineQueue: true,
      enableAutoPipelining: false,
      commandTimeout: undefined,
      socketTimeout: undefined,
      retryStrategy: () => null,
      sentinelRetryStrategy: () => null,
      reconnectOnError: null,
    });
    return connection.on("error", () => {}); // the command fails, too
  }

  /** Keeps a connection for a moment. One for each wait would use up the local ports under contention. */
  giveBack(connection: Redis): void {
    const close = (): void => {
      this.#idle.delete(connection);
      connection.disconnect();
    };
    this.#idle.set(connection, setTimeout(close, IDLE_MAX));
  }
}
