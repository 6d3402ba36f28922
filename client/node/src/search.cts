// Finds a connection that serves, for one database and user. All times are in milliseconds.

import type { RedisOptions } from "ioredis";
import type { Client } from "./client.cjs";
import { answerOf } from "./cluster.cjs";
import type { Connection } from "./connection.cjs";
import { infoField } from "./database.cjs";
import { refused, tooMany, unlessDenied } from "./errors.cjs";
import type { Credentials } from "./login.cjs";
import { Nodes } from "./nodes.cjs";
import { now, RETRY_PAUSE } from "./time.cjs";
import { borrowed, own, type Transport } from "./transport.cjs";

/** The longest time between two dials that get no reply. */
const DIAL_GAP_MAX = 2_000;

export interface Identity {
  db: number;
  user: string;
  /** The user got NOPERM, so the commands go through the application's client while that is connected. */
  borrows: boolean;
}

/** One attempt to get a connection. */
interface Dial {
  began: number;
  opened: Connection[];
  node?: RedisOptions;
  result?: { connection: Connection; at: number };
}

export class Search {
  /** A quota has refused the last dial. */
  full = false;
  readonly #nodes: Nodes;
  readonly #dials = new Set<Dial>();
  #credentials: Credentials;
  #lastDial = -Infinity;
  /** A full node lets an operator log in, and refuses only its commands. */
  #refused = false;

  /** onEnd is called when a dial has ended, with its error if it has one. */
  constructor(
    readonly client: Client,
    readonly identity: Identity,
    readonly open: (transport: Transport, node: RedisOptions) => Connection,
    readonly onEnd: (error?: Error) => void,
  ) {
    this.#nodes = new Nodes(client.redis, client.choice);
    this.#credentials = client.login.credentials;
  }

  /** Opens a connection with the user's latest password. */
  dial(node: RedisOptions, { discovery = false } = {}): Connection {
    if (this.client.login.user === this.identity.user) this.#credentials = this.client.login.credentials;
    return this.open(own(this.client, { ...this.#credentials, ...node }, discovery ? undefined : this.identity.db), node);
  }

  /** Takes note of a main connection that has failed. */
  failed({ node, error }: Connection): void {
    this.#refused ||= tooMany(error);
    this.#avoid(node);
  }

  #avoid(node: RedisOptions | undefined): void {
    if (node) this.#nodes.avoid(node);
  }

  /**
   * Returns the connection of a dial that has succeeded. Otherwise it starts one, unless the last has had less than delay, which doubles
   * with each. To replace a silent connection, the new one must first commit a write to name: a timeout alone would fail on a slow
   * cluster, and cost the waiters their places at each election.
   */
  advance(delay: number, name: string, silent?: Connection): Connection | undefined {
    const [dials, grace] = [[...this.#dials], silent ? delay / 2 : 0]; // the nodes don't learn of a new leader at the same instant
    const [found, latest] = [dials.find(({ result }) => result), dials.at(-1)];
    if (found?.result) {
      if (now() < found.result.at + grace) return undefined;
      this.#dials.delete(found);
      this.stop();
      return found.result.connection;
    }
    const due = latest ? latest.began + Math.min(delay * 2 ** (dials.length - 1), DIAL_GAP_MAX) : 0;
    if (now() >= Math.max(due, this.#lastDial + Math.max(grace, RETRY_PAUSE))) {
      for (const owing of [latest, silent]) this.#avoid(owing?.node);
      void this.#run(silent || this.#refused ? name : undefined, !silent);
    }
    return undefined;
  }

  stop(): void {
    for (const { opened } of this.#dials) for (const connection of opened) connection.close();
    this.#dials.clear();
    this.full = false;
  }

  async #run(probed: string | undefined, mayBorrow: boolean): Promise<void> {
    const dial: Dial = { began: (this.#lastDial = now()), opened: [] };
    this.#dials.add(dial);
    try {
      const connection = await this.#connect(dial, probed).catch((error: Error) => {
        for (const opened of dial.opened) opened.close();
        if (!mayBorrow || !(refused(error) || this.identity.borrows) || this.client.redis.status !== "ready") throw error;
        return this.#borrow(dial, error);
      });
      dial.result = { connection, at: now() };
      this.onEnd();
    } catch (error) {
      for (const opened of dial.opened) opened.close();
      if (!this.#dials.delete(dial)) return;
      this.#avoid(dial.node);
      this.full = tooMany(error);
      this.onEnd(error as Error);
    }
  }

  #add(dial: Dial, connection: Connection): Connection {
    if (!this.#dials.has(dial)) connection.close();
    dial.opened.push(connection);
    return connection;
  }

  async #connect(dial: Dial, probed: string | undefined): Promise<Connection> {
    if (this.identity.borrows && this.client.redis.status === "ready") throw new Error(`NOPERM for the user ${this.identity.user}`);
    dial.node = await this.#nodes.choose((seed) => this.#add(dial, this.dial(seed, { discovery: true })));
    const connection = this.#add(dial, this.dial(dial.node));
    await connection.ready;
    if (probed !== undefined) await connection.call(["LOCK.CANCEL", probed, "redfence-health-check"]).catch(unlessDenied);
    return connection;
  }

  async #borrow(dial: Dial, why: Error): Promise<Connection> {
    const connection = this.#add(dial, this.open(borrowed(this.client, this.identity.db, why), {}));
    // After a wrong password, ioredis 5 continues as the default user.
    if (refused(why) && !tooMany(why) && this.identity.user !== "default" && (await userOf(connection)) === "default") throw why;
    const { choice } = this.client;
    if (choice.cluster) choice.check(answerOf("the client's node", await connection.call(["HELLO"]).catch(unlessDenied)));
    this.client.warn("lock commands use the client's connection, where a blocking command can cost a lock", why.message);
    return connection;
  }
}

/** Returns the user of a connection, unless that may not ask. */
async function userOf(connection: Connection): Promise<string | undefined> {
  return infoField(await connection.call(["CLIENT", "INFO"]).catch(unlessDenied), "user");
}
