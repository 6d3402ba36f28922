// The connections for one client and database: one for all commands, and some for waits. All times are in milliseconds.

import type { RedisOptions } from "ioredis";
import type { Client } from "./client.cjs";
import { type Command, Connection, type Priority } from "./connection.cjs";
import { tooMany } from "./errors.cjs";
import { Nodes } from "./nodes.cjs";
import { Queues } from "./queues.cjs";
import { now, RETRY_PAUSE, sleep } from "./time.cjs";

const TICK = 250;
const MAIN_IDLE_MAX = 5_000;
/** A new connection for each wait would use up the local ports under contention. */
const SPARE_IDLE_MAX = 1_000;
/** No connection is opened for a wait this long after one has failed. */
const DIAL_PAUSE = 1_000;

const drivers = new WeakMap<Client, Record<number, Driver>>();

export class Driver {
  readonly queues = new Queues();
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

  /** Sends a command that doesn't block. */
  async call(command: Command, priority?: Priority): Promise<unknown> {
    this.#throwIfClosed();
    if (this.#main && !this.#main.error) return this.#main.call(command, priority);
    this.#opening ??= this.#open().finally(() => (this.#opening = undefined));
    return (await this.#opening).call(command, priority);
  }

  /** Returns a connection for a wait, if possible. The main connection must be open, so that no wait takes its part of a quota. */
  borrow(): Connection | undefined {
    if (!this.#main || this.#main.error) return undefined;
    for (const connection of this.#spare) {
      this.#spare.delete(connection);
      if (!connection.error && connection.node === this.#main.node) return connection;
      connection.close();
    }
    return now() < this.#nextDial.wait ? undefined : this.#dial(this.#main.node, this.db);
  }

  giveBack(connection: Connection): void {
    if (connection.error) this.#nextDial.wait = now() + DIAL_PAUSE;
    else this.#spare.add(connection);
  }

  async #open(): Promise<Connection> {
    if (this.#main) this.#nodes.avoid(this.#main.node);
    this.#makeRoom(this.#main?.error);
    this.#main = undefined;
    if (now() < this.#nextDial.main) await sleep(this.#nextDial.main - now());
    this.#nextDial.main = now() + RETRY_PAUSE;
    try {
      return (this.#main = this.#dial(await this.#nodes.choose(), this.db));
    } catch (error) {
      this.#makeRoom(error);
      throw error;
    }
  }

  /** Closes the connection of the newest wait if there was no room for the main connection. */
  #makeRoom(error: unknown): void {
    if (tooMany(error)) [...this.#connections].filter((connection) => !connection.error).pop()?.close();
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
