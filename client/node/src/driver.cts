// The connections for one client and database: one for all commands and waits, and some for the fallback. All times are in milliseconds.

import type { RedisOptions } from "ioredis";
import type { Client } from "./client.cjs";
import { type Command, Connection, type Priority } from "./connection.cjs";
import { Fallback } from "./fallback.cjs";
import { Nodes } from "./nodes.cjs";
import { now, RETRY_PAUSE, sleep } from "./time.cjs";

const TICK = 250;
const MAIN_IDLE_MAX = 5_000;
/** A new connection for each wait would use up the local ports under contention. */
const SPARE_IDLE_MAX = 1_000;
/** No connection is opened for a wait this long after one has failed. */
const DIAL_PAUSE = 1_000;

const drivers = new WeakMap<Client, Record<number, Driver>>();

export class Driver {
  readonly fallback = new Fallback();
  readonly #nodes: Nodes;
  readonly #users = new Set<() => void>();
  readonly #connections = new Set<Connection>();
  /** The connections that no wait uses at the moment. */
  readonly #spare = new Set<Connection>();
  #main: Connection | undefined;
  #opening: Promise<Connection> | undefined;
  readonly #nextDial = { main: 0, wait: 0 };
  #timer: NodeJS.Timeout | undefined;

  /** Returns the driver of the selected database. A grant stays there after a select(). */
  static of(client: Client): Driver {
    if (!drivers.has(client)) drivers.set(client, {});
    return (drivers.get(client)![client.db] ??= new Driver(client, client.db));
  }

  private constructor(readonly client: Client, readonly db: number) {
    this.#nodes = new Nodes(client.redis, (node) => this.#dial(node, 0, { named: false }));
    client.onEnd.push(() => this.#tick());
  }

  /** Keeps the main connection open and the process alive, until the result is called or the client is closed. */
  use(onClose = (): void => {}): () => void {
    this.#users.add(onClose);
    this.#schedule();
    return () => {
      this.#users.delete(onClose);
      this.#schedule();
    };
  }

  /** The pause of an acquire after a fault. It grows with the requests, so that an outage doesn't saturate the CPU. */
  get retryPause(): number {
    return RETRY_PAUSE * Math.min(Math.ceil(this.#users.size / 1_000), 10);
  }

  /** Returns the main connection. */
  async connect(): Promise<Connection> {
    this.#throwIfClosed();
    if (this.#main && !this.#main.error) return this.#main;
    return (this.#opening ??= this.#open().finally(() => (this.#opening = undefined)));
  }

  /** Sends a command that doesn't block. */
  async call(command: Command, priority?: Priority): Promise<unknown> {
    return (await this.connect()).call(command, priority);
  }

  /** Returns a connection for a blocking wait, if the main connection is open and can't carry waits. */
  borrow(): Connection | undefined {
    if (!this.#main || this.#main.error) return undefined;
    for (const connection of this.#spare) {
      this.#spare.delete(connection);
      if (!connection.error) return connection;
    }
    return now() < this.#nextDial.wait ? undefined : this.#dial(this.#main.node, this.db);
  }

  giveBack(connection: Connection): void {
    if (connection.error) this.#nextDial.wait = now() + DIAL_PAUSE;
    else this.#spare.add(connection);
  }

  async #open(): Promise<Connection> {
    if (this.#main) this.#nodes.avoid(this.#main.node);
    for (const connection of this.#connections) connection.close(); // blocking waits must not use up a quota
    this.#main = undefined;
    if (now() < this.#nextDial.main) await sleep(this.#nextDial.main - now());
    this.#nextDial.main = now() + RETRY_PAUSE;
    return (this.#main = this.#dial(await this.#nodes.choose(), this.db));
  }

  /** Opens a connection. One for discovery gets no name: it takes no lock, and may have another user or none. */
  #dial(node: RedisOptions, db: number, { named = true } = {}): Connection {
    this.#throwIfClosed();
    const connection = new Connection(this.client.model, node, db, named ? (redis) => this.client.setName(redis) : undefined);
    this.#connections.add(connection);
    this.#schedule();
    return connection;
  }

  #throwIfClosed(): void {
    const error = this.client.closed(this.#main?.error);
    if (error) throw error;
  }

  #schedule(): void {
    this.#timer ??= setInterval(() => this.#tick(), TICK);
    if (this.#users.size > 0) this.#timer.ref();
    else this.#timer.unref();
  }

  #tick(): void {
    const closed = this.client.closed();
    if (closed || (this.#users.size === 0 && this.#main && this.#main.idle > MAIN_IDLE_MAX)) {
      this.#main?.close(closed);
      this.#main = undefined;
    }
    for (const connection of this.#connections) {
      connection.tick(TICK);
      if (closed || (this.#spare.has(connection) && connection.idle > SPARE_IDLE_MAX)) connection.close(closed);
      if (connection.error) for (const set of [this.#connections, this.#spare]) set.delete(connection);
    }
    if (closed) for (const onClose of this.#users) onClose();
    if (closed || this.#users.size + this.#connections.size === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
  }
}
