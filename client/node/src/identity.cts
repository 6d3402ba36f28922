// The database and the user of the application's client. ioredis records no auth(), and version 5 not every SELECT.

import type { Cluster, Command, Redis, RedisOptions } from "ioredis";
import { replyOf } from "./errors.cjs";
import { internals, onSettled } from "./internals.cjs";
import { FAILOVER_DELAY_MAX, RETRY_PAUSE, settles } from "./time.cjs";

export type Credentials = Pick<RedisOptions, "username" | "password">;

export interface Identity {
  db: number;
  user: string;
  /** The best that are known. After an auth() before new Locks(), they are another user's. */
  credentials: Credentials;
  /** The user is that of the client's options. */
  configured: boolean;
}

/** How a connection differs from what ioredis knows. */
interface Changes {
  db?: number;
  /** replaced is the password that the options had then. A later one is newer than the login's. */
  login?: Credentials & { replaced?: string };
}

/** Returns a field of the reply to CLIENT INFO. */
export const infoField = (info: unknown, name: string): string | undefined => new RegExp(` ${name}=([^ \\n]*)`).exec(String(info))?.[1];

/** Watches the client's commands, and asks once about the earlier ones. */
export class IdentityWatcher {
  /** Set until that reply has arrived or a new client has connected, unless that takes too long. */
  asking: Promise<unknown> | undefined;
  #changes: Changes = {};
  /** The socket that has the changes. */
  #stream: unknown;
  /** The login of an AUTH without a reply, which outlasts a handshake in the offline queue. */
  #pending: Changes["login"];

  constructor(readonly redis: Redis | Cluster) {
    const own = Object.hasOwn(redis, "sendCommand") ? { sendCommand: redis.sendCommand.bind(redis) } : undefined;
    redis.sendCommand = (...args: Parameters<Redis["sendCommand"]>): unknown => {
      this.#note(args[0]);
      return (own ?? (Object.getPrototypeOf(redis) as Redis)).sendCommand.apply(redis, args);
    };
    const { commandQueue, offlineQueue } = internals(redis);
    for (const queue of [commandQueue, offlineQueue]) for (const { command } of queue?.toArray() ?? []) this.#note(command);
    const known = /^(ready|connect)$/.test(redis.status) ? this.#ask() : redis.status === "connecting" && this.#connected();
    if (known) this.asking = this.#await(known);
  }

  get current(): Identity {
    const [{ redis }, { prevCondition, condition, stream }] = [this, internals(this.redis)];
    const { username, password, db: first } = this.#options;
    if (redis.status === "ready" && stream !== this.#stream) this.#changes = {};
    // ioredis 5 sets the condition aside while it reconnects.
    const { db = (prevCondition ?? condition)?.select ?? first ?? 0, login = this.#pending } = this.#changes;
    const user = login?.username || username || "default";
    const configured = user === (username || "default");
    const newer = login?.password !== undefined && (!configured || login.replaced === password);
    return { db: Number(db), user, configured, credentials: newer ? { username: user, password: login.password } : { username, password } };
  }

  get #options(): RedisOptions {
    return ("nodes" in this.redis ? this.redis.options.redisOptions : this.redis.options) ?? {};
  }

  /** Counts the time in steps, since the start of a program may block the event loop. */
  async #await(known: Promise<unknown>): Promise<void> {
    for (let left = FAILOVER_DELAY_MAX; left > 0 && !(await settles(known, RETRY_PAUSE)); ) left -= RETRY_PAUSE;
    this.asking = undefined;
  }

  /** The application's listeners may select or log in. Its connection also comes first in a quota. */
  #connected(): Promise<unknown> {
    return new Promise((resolve) => ["ready", "reconnecting", "end"].forEach((event) => this.redis.once(event, resolve)));
  }

  async #ask(): Promise<void> {
    const info = await this.redis.client("INFO");
    const [db, username] = [infoField(info, "db"), infoField(info, "user")];
    if (db) this.#change({ db: Number(db), login: username === this.current.user ? undefined : { username }, ...this.#changes });
  }

  /** A change applies at once, as it does to the application's next command, and is undone if its command fails. */
  #note(command: Command): void {
    if (!/^(select|auth|hello|reset)$/i.test(command.name)) return;
    const [before, changes] = [{ db: this.current.db, login: this.#changes.login }, this.#parse(command)];
    this.#change(changes);
    this.#pending = changes.login ?? this.#pending;
    onSettled(command, (error) => {
      if (this.#pending === changes.login) this.#pending = undefined;
      if (!replyOf(error)) return;
      if ("db" in changes && this.current.db === Number(command.args[0])) this.#changes.db = before.db;
      if ("login" in changes && this.#changes.login === changes.login) this.#changes.login = before.login;
    });
  }

  #parse({ name, args }: Command): Changes {
    if (/reset/i.test(name)) return { db: 0, login: { username: "default", password: "" } };
    if (/select/i.test(name)) return { db: name === "select" ? undefined : Number(args[0]) };
    const words = [name, ...args].map(String);
    const at = words.findIndex((word) => /^auth$/i.test(word));
    if (at < 0) return {};
    const [password, username = "default"] = words.slice(at + 1, at + 3).reverse();
    const { username: own, password: replaced } = this.#options;
    const handshake = username === (own || "default") && password === (replaced ?? "");
    return { login: handshake ? undefined : { username, password, replaced } };
  }

  #change(changes: Changes): void {
    const { stream } = internals(this.redis);
    [this.#changes, this.#stream] = [stream === this.#stream ? { ...this.#changes, ...changes } : { ...changes }, stream];
  }
}
