// What carries the commands of a Connection: a socket of this package or, as a last resort, the application's.

import type { Redis, RedisOptions } from "ioredis";
import type { Client } from "./client.cjs";
import { type Answer, answerOf } from "./cluster.cjs";
import type { Command } from "./connection.cjs";
import { refused, tooMany, unlessDenied } from "./errors.cjs";
import { socket } from "./internals.cjs";

/** Replaces these settings of the application's client. */
const SETTINGS: RedisOptions = {
  db: 0, // ioredis would continue after a refused SELECT
  lazyConnect: true,
  enableOfflineQueue: true,
  enableReadyCheck: false,
  enableAutoPipelining: false,
  connectTimeout: 0,
  commandTimeout: undefined,
  socketTimeout: undefined,
  disconnectTimeout: 0,
  retryStrategy: () => null,
  reconnectOnError: null,
  readOnly: false,
};

export interface Transport {
  /** Unless it is borrowed. */
  redis?: Redis;
  /** What the node has reported about its cluster, once it is open. */
  answer?: Answer;
  /** Completes "timed out waiting for". */
  awaited: string;
  open(fail: (error?: Error) => void): Promise<void>;
  call(...command: Command): Promise<unknown>;
}

/** Without a database it is for discovery, and gets no name: it takes no lock, and may have another user or none. */
export function own(client: Client, node: RedisOptions, db?: number): Transport {
  const redis = client.model.duplicate<object>({ ...node, ...SETTINGS });
  return {
    redis,
    awaited: "the node's reply",
    call: (name, ...args) => redis.call(name, ...args),
    async open(fail) {
      redis.on("error", fail).on("end", () => fail()).on("connect", () => {
        // ioredis 6 drops the reply of a full node, which closes the connection during the handshake.
        socket(redis)?.unref().once("data", (reply) => tooMany(reply) && fail(new Error(String(reply).slice(1).trim())));
      });
      await redis.connect();
      // ioredis 5 doesn't wait for the reply to AUTH. After a refusal, commands would run as the default user.
      const checked = db ? redis.select(db) : redis.ping().catch((error: Error) => refused(error) && fail(error));
      const [, hello] = await Promise.all([checked, redis.hello().catch(unlessDenied), db !== undefined && client.setName(redis)]);
      this.answer = answerOf(redis.options.path ?? `${redis.options.host}:${redis.options.port}`, hello);
      if (db !== undefined) client.choice.check(this.answer);
    },
  };
}

/** why is the error of this package's own connection. */
export function borrowed(client: Client, db: number, why: Error): Transport {
  let close: (error: Error) => void;
  return {
    awaited: `the client's connection, after: ${why.message}`,
    open: (fail) => Promise.resolve(void (close = fail)),
    async call(name, ...args) {
      if (client.redis.status !== "ready") return close(new Error("the client is no longer connected"));
      const reply = await client.database.visit(db, name, args);
      return reply === "QUEUED" ? close(new Error("the client is in a transaction")) : reply;
    },
  };
}
