// The user's client, and the connections that requests wait on.

import type { Cluster, Redis } from "ioredis";
import { LockError } from "./errors.cjs";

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
    this.throwIfClosed();
    try {
      return await connection.call(command, this.#prefix + name, ...args);
    } catch (cause) {
      this.throwIfClosed({ cause });
      throw cause;
    }
  }

  throwIfClosed(options?: ErrorOptions): void {
    if (this.closed) throw new LockError("the client of ioredis is closed", options);
  }

  /** Whether the user has closed the client, or it has given up reconnecting. */
  get closed(): boolean {
    // After disconnect() between two attempts ioredis 5 never reaches "end", and its queued commands never fail.
    return this.status === "end" || (/^(re|dis)connecting$/.test(this.status) && Reflect.get(this.#client, "manuallyClosing") === true);
  }

  /** The state of the user's client, such as "reconnecting". */
  get status(): string {
    return this.#client.status;
  }

  /** Returns a connection with the settings of the user's client, but without timeouts for replies, and without retries. */
  borrow(): Redis {
    const model = "nodes" in this.#client ? this.#client.nodes("master")[0] : this.#client;
    if (!model) throw new Error("the cluster has no known master");
    const db = model.condition?.select ?? model.options.db; // select() changes only the former
    for (const [connection, timer] of this.#idle) {
      clearTimeout(timer);
      this.#idle.delete(connection);
      if (connection.status === "ready" && connection.options.db === db) return connection;
      connection.disconnect();
    }
    const connection = model.duplicate({
      db,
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
