// The database of the application's client. Its event "select" tells that a SELECT was sent, but not whether it has run.

import type { Cluster, Command, Redis } from "ioredis";
import { LockError, replyOf, UnavailableError, unlessDenied } from "./errors.cjs";
import { heads, queues, replyTo, reportsEverySelect, sentDatabase, socket } from "./internals.cjs";
import { optionsOf } from "./login.cjs";
import { blocks, blockTime, ended, pending } from "./pending.cjs";
import { briefly, settles } from "./time.cjs";

/** Milliseconds for which a command that got NOPERM waits to learn the client's user. */
const USER_TIMEOUT = 5_000;

/** Returns a field of the reply to CLIENT INFO. */
export const infoField = (info: unknown, name: string): string | undefined => new RegExp(` ${name}=([^ \\n]*)`).exec(String(info))?.[1];

/** The time from one event to the next. The first has no event. */
interface Period {
  select?: { db: number; command?: Command };
  known?: { db: number; socket: unknown };
  asking?: Promise<number>;
}

export class Database {
  /** The user in the last reply to CLIENT INFO. */
  #user: string | undefined;
  /** The client may have sent commands before this package saw it. */
  readonly #used: boolean;
  #period: Period = {};
  /** The last database that the client is known to have had. ioredis selects it again after a reconnect, maybe behind a BLPOP. */
  #last: number;
  #visiting = false;
  /** Where the client's connection is, which after a reconnect or a refusal may not be what it has selected. */
  #home: { period: Period; socket: unknown; db: Promise<number> } | undefined;

  constructor(readonly redis: Redis | Cluster) {
    this.#used = !/^(wait|connecting)$/.test(redis.status) || heads(redis).length > 0;
    this.#last = this.#sent;
    redis.on("select", (db: number) => {
      const { select } = this.#period;
      void replyTo(select?.command)?.then((reply) => select && String(reply) === "OK" && (this.#last = select.db));
      const command = queues(redis).map((at) => at(-1)).find((last) => /^select$/i.test(last?.name ?? "") && Number(last?.args[0]) === db);
      if (!this.#visiting) this.#period = { select: { db, command } };
    });
  }

  /** Returns the database that the client has last selected. After an event, that may take as long as the client's next command. */
  selected(): number | Promise<number> {
    const period = this.#period;
    if (period.asking) return period.asking;
    // If ioredis is wrong about the database, a SELECT of that one causes no event.
    if (period.known && (period.known.db === this.#sent || period.known.socket !== socket(this.redis))) return period.known.db;
    const asking = period.select && !period.known ? this.#confirm(period, period.select) : this.#check(period);
    return (period.asking = asking.finally(() => (period.asking = undefined)));
  }

  /** Sends a command on the client in a database, and leaves the client where it is. */
  async visit(db: number, name: string, args: (string | number)[]): Promise<unknown> {
    const period = this.#period;
    const home = await this.#locate();
    if (period !== this.#period) return this.visit(db, name, args);
    const pipeline = this.redis.pipeline(); // a SELECT can overtake a call that is pipelined automatically
    this.#visiting = true;
    const sent = (home === db ? pipeline.call(name, ...args) : pipeline.select(db).call(name, ...args).select(home)).exec();
    this.#visiting = false;
    const replies = (await sent)!;
    for (const [error] of replies) if (error) throw error;
    return replies[home === db ? 0 : 1]![1];
  }

  /** Reports whether the client may have logged in as another user, unseen. */
  async hasOtherUser(user: string): Promise<boolean> {
    if (this.redis.status !== "ready") return false;
    if ((this.#user ?? user) !== user) return true;
    if (pending(this.redis).some((command) => blocks(command) && (this.#user !== undefined || blockTime(command) === 0))) return false;
    const differs = this.#ask().then(() => this.#user !== user, (error) => replyOf(error).startsWith("NOPERM"));
    return (await settles(differs, USER_TIMEOUT)) && differs;
  }

  #locate(): Promise<number> {
    if (this.#home?.period !== this.#period || this.#home.socket !== socket(this.redis)) {
      const db = this.#ask().catch((error: Error) => (unlessDenied(error), this.#sent));
      this.#home = { period: this.#period, socket: socket(this.redis), db };
      void db.then(() => reportsEverySelect(this.redis), () => false).then((lasts) => lasts || (this.#home = undefined));
    }
    return this.#home.db;
  }

  get #sent(): number {
    return Number(sentDatabase(this.redis) ?? optionsOf(this.redis).db ?? 0);
  }

  #learn(period: Period, db: number): number {
    period.known = { db, socket: socket(this.redis) };
    return (this.#last = db);
  }

  async #ask(): Promise<number> {
    const info = await this.redis.client("INFO");
    const db = infoField(info, "db");
    if (!db) throw new LockError("the client is in a transaction");
    this.#user = infoField(info, "user");
    return Number(db);
  }

  async #confirm(period: Period, { db, command }: NonNullable<Period["select"]>): Promise<number> {
    const ran = async (): Promise<boolean> => String(await replyTo(command)) === "OK";
    try {
      if ((await ran()) || db === this.#last) return this.#learn(period, db);
      if (command) await ended(this.redis, [command], Infinity, { ref: false });
      return this.#learn(period, (await ran()) ? db : await this.#ask());
    } catch (cause) {
      const Kind = replyOf(cause) || cause instanceof LockError ? LockError : UnavailableError;
      throw new Kind(`can't tell the client's database after its SELECT, so pass db to Locks: ${(cause as Error).message}`, { cause });
    }
  }

  /** Asks without an event. If the reply is late, the database is the one that ioredis has noted. */
  async #check(period: Period): Promise<number> {
    const { redis } = this;
    if (redis.status === "connecting" || redis.status === "connect") {
      // The application's listeners may select or log in. Its connection also comes first in a quota.
      await briefly(new Promise((resolve) => ["ready", "reconnecting", "end"].forEach((event) => redis.once(event, resolve))));
      if (this.#period !== period) return this.selected();
    }
    const [sent, again, blocked] = [this.#sent, period.known !== undefined, pending(redis).some(blocks)];
    if (redis.status === "ready" && (again ? !blocked : this.#used || !reportsEverySelect(redis))) {
      // If its configured database is refused, ioredis continues in 0. Locks must fail instead.
      const configured = sent === Number(optionsOf(redis).db);
      const asked = this.#ask().then((db) => this.#learn(period, db === 0 && configured ? sent : db), () => {});
      if (!blocked) await briefly(asked);
    }
    return period.known?.db ?? this.#learn(period, sent);
  }
}
