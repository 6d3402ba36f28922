// Finds a connection that serves, for one database and user. All times are in milliseconds.

import type { RedisOptions } from "ioredis";
import type { Client } from "./client.cjs";
import type { Connection } from "./connection.cjs";
import { NO_CREDENTIALS, refused, tooMany, unlessDenied } from "./errors.cjs";
import { type Identity, infoField } from "./identity.cjs";
import { Nodes } from "./nodes.cjs";
import { now, RETRY_PAUSE } from "./time.cjs";
import { borrowed, own, type Transport } from "./transport.cjs";

/** The longest time between two dials that get no reply. */
const DIAL_GAP_MAX = 2_000;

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
  #lastDial = -Infinity;
  /** A full node lets an operator log in, and refuses only its commands. */
  #refused = false;

  /** onEnd is called when a dial has ended, with its error if it has one. */
  constructor(
    readonly client: Client,
    public identity: Identity,
    readonly open: (transport: Transport, node: RedisOptions) => Connection,
    readonly onEnd: (error?: Error) => void,
  ) {
    this.#nodes = new Nodes(client.redis);
  }

  /** Opens a connection with the user's latest password. If that is unknown and the client has left the user, it follows the client. */
  dial(node: RedisOptions, { discovery = false } = {}): Connection {
    const { current } = this.client.identity;
    const { user, configured, credentials } = this.identity;
    if (current.user === user || (!configured && credentials.username !== user)) this.identity = { ...current, db: this.identity.db };
    return this.open(own(this.client, { ...this.identity.credentials, ...node }, discovery ? undefined : this.identity.db), node);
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
        if (!mayBorrow || !refused(error) || !this.client.isReadyAs(this.identity.user)) throw error;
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
    dial.node = await this.#nodes.choose((seed) => this.#add(dial, this.dial(seed, { discovery: true })));
    const [connection, { user, configured, credentials }] = [this.#add(dial, this.dial(dial.node)), this.identity];
    await connection.ready;
    // A certificate or the URL of a node may have logged it in.
    if (!configured && ((await userOf(connection)) ?? credentials.username) !== user) throw new Error(`${NO_CREDENTIALS} ${user}`);
    if (probed !== undefined) await connection.call(["LOCK.CANCEL", probed, "redfence-health-check"]).catch(unlessDenied);
    return connection;
  }

  async #borrow(dial: Dial, why: Error): Promise<Connection> {
    const connection = this.#add(dial, this.open(borrowed(this.client, this.identity, why), {}));
    // After a wrong password, ioredis 5 continues as the default user.
    if (!tooMany(why) && this.identity.configured && this.identity.user !== "default" && (await userOf(connection)) === "default") throw why;
    return connection;
  }
}

/** Returns the user of a connection, unless that may not ask. */
async function userOf(connection: Connection): Promise<string | undefined> {
  return infoField(await connection.call(["CLIENT", "INFO"]).catch(unlessDenied), "user");
}
