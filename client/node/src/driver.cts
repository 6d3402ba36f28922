// The connections for one client, database and user: one for all commands and waits, and some for the fallback. Times are in milliseconds.

import type { RedisOptions } from "ioredis";
import type { Client } from "./client.cjs";
import { Connection } from "./connection.cjs";
import { Fallback } from "./fallback.cjs";
import { type Identity, Search } from "./search.cjs";
import { FAILOVER_DELAY_MAX, FAILOVER_DELAY_MIN, now, RETRY_PAUSE } from "./time.cjs";
import type { Transport } from "./transport.cjs";

const TICK = 100;
const MAIN_IDLE_MAX = 5_000;
/** A new connection for each wait would use up the local ports under contention. */
const SPARE_IDLE_MAX = 1_000;
/** No connection is opened for a wait this long after one has failed. */
const DIAL_PAUSE = 1_000;
/** After this long a borrowed connection is returned, and an own one is tried again. */
const BORROW_MAX = 5_000;
/** After so many failover delays, a silent connection makes room in a full quota. */
const FULL_DELAYS = 3;

const drivers = new WeakMap<Client, Record<string, Driver>>();

export class Driver {
  readonly fallback = new Fallback();
  /** The waiters in the cluster's queue of each name, oldest first. Each sends its acquire when called, or returns false. */
  readonly queues = new Map<string, Set<() => boolean>>();
  readonly #search: Search;
  readonly #users = new Set<() => void>();
  readonly #connections = new Set<Connection>();
  /** The connections that no wait uses at the moment. */
  readonly #spare = new Set<Connection>();
  #main: Connection | undefined;
  #mainSince = 0;
  /** The calls of send that wait for a main connection. */
  readonly #waiting: { resolve(main: Connection): void; reject(error: Error): void }[] = [];
  /** The open calls of send. */
  readonly #sends = new Set<{ limit: number }>();
  /** The name of the last one. */
  #name = "";
  /** Since the last reply. Each doubles the failover delay, in case a command is slow on every node. */
  #failovers = 0;
  #nextWaitDial = 0;
  readonly #releases = new Set<{ until: number }>();
  #pause: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  static of(client: Client, identity: Identity): Driver {
    if (!drivers.has(client)) drivers.set(client, {});
    return (drivers.get(client)![`${identity.db} ${identity.borrows} ${identity.user}`] ??= new Driver(client, identity));
  }

  private constructor(readonly client: Client, readonly identity: Identity) {
    this.#search = new Search(client, identity, (transport, node) => this.#open(transport, node), (error) => {
      if (error) this.#fail(error);
      else this.#chooseMain();
    });
    client.onEnd.push(() => this.#tick());
  }

  /** Keeps the main connection open and the process alive, until the result is called or the client is closed. onClose may run repeatedly. */
  use(onClose = (): void => {}): () => void {
    this.#users.add(onClose);
    this.#schedule();
    return () => {
      this.#users.delete(onClose);
      this.#schedule();
    };
  }

  /** Keeps the connections for a release if the client is closed, for at most limit from now. */
  outliveClient(release: Promise<unknown>, limit: number): void {
    const open = { until: now() + limit };
    const end = (): boolean => this.#releases.delete(open);
    this.#releases.add(open);
    release.then(end, end);
  }

  /** The pause of all acquires after a fault, which keeps their order. It grows with them, so that an outage doesn't saturate the CPU. */
  retryPause(): Promise<void> {
    return (this.#pause ??= new Promise((resolve) => {
      setTimeout(() => resolve((this.#pause = undefined)), RETRY_PAUSE * Math.min(Math.ceil(this.#users.size / 1_000), 10)).unref();
    }));
  }

  /** Runs request on the main connection. It is about name, doesn't block, and is useless after limit. */
  async send<T>(name: string, limit: number, request: (main: Connection) => Promise<T>): Promise<T> {
    this.#throwIfClosed();
    const send = { limit };
    this.#sends.add(send);
    this.#name = name;
    try {
      const reply = await request(await new Promise((resolve, reject) => {
        if (this.#main && !this.#main.error) resolve(this.#main);
        else if (this.#waiting.push({ resolve, reject }) === 1) this.#chooseMain();
      }));
      this.#failovers = 0;
      return reply;
    } finally {
      this.#sends.delete(send);
    }
  }

  /** Returns a connection for a blocking wait, if the main connection is open. */
  takeSpare(): Connection | undefined {
    if (!this.#main?.transport.redis || this.#main.error) return undefined;
    for (const connection of this.#spare) {
      this.#spare.delete(connection);
      if (!connection.error) return connection;
    }
    return now() < this.#nextWaitDial ? undefined : this.#search.dial(this.#main.node);
  }

  giveBack(connection: Connection): void {
    if (connection.error) this.#nextWaitDial = now() + DIAL_PAUSE;
    else this.#spare.add(connection);
  }

  /** Searches for a main connection while commands have none, or theirs is silent. */
  #chooseMain(): void {
    if (this.#main?.error) this.#dropMain(this.#main);
    const main = this.#main;
    if (!main && this.#waiting.length === 0) return void (this.#users.size === 0 && this.#search.stop());
    if (main && main.overdue <= FAILOVER_DELAY_MIN) return this.#search.stop();
    this.#schedule();
    const limit = [...this.#sends].reduce((least, send) => Math.min(least, send.limit), Infinity);
    const delay = (this.#sends.size > 0 ? this.client.failoverDelay(limit) : FAILOVER_DELAY_MAX) * (main ? 2 ** this.#failovers : 1);
    const next = (!main || main.overdue > delay) && this.#search.advance(delay, this.#name, main);
    if (main && (next || (this.#search.full && main.transport.redis && main.overdue > FULL_DELAYS * delay))) {
      this.#failovers++;
      main.timeOut();
      this.#dropMain(main);
    }
    if (!next) return;
    [this.#main, this.#mainSince] = [next, now()];
    for (const call of this.#waiting.splice(0)) call.resolve(next);
  }

  /** Blocking waits end with the main connection: their node may hang, and they must not use up a quota. */
  #dropMain(main: Connection): void {
    for (const connection of this.#connections) if (connection.node === main.node) connection.close();
    this.#search.failed(main);
    this.#main = undefined;
  }

  #fail(error: Error): void {
    for (const call of this.#waiting.splice(0)) call.reject(error);
  }

  #open(transport: Transport, node: RedisOptions): Connection {
    this.#throwIfClosed();
    const connection = new Connection(transport, node, this.client.timeouts);
    this.#connections.add(connection);
    this.#schedule();
    return connection;
  }

  /** Returns an error if the client is closed, and no release outlives it. */
  #closed(cause?: Error): Error | undefined {
    const error = this.client.closed(cause);
    if (error) for (const { until } of this.#releases) if (now() < until) return undefined;
    return error;
  }

  #throwIfClosed(): void {
    const error = this.#closed(this.#main?.error);
    if (error) throw error;
  }

  #schedule(): void {
    this.#timer ??= setInterval(() => this.#tick(), TICK);
    if (this.#users.size > 0) this.#timer.ref();
    else this.#timer.unref();
  }

  #tick(): void {
    if (this.client.closed()) for (const onClose of this.#users) onClose(); // it may begin a release
    const closed = this.#closed();
    const returned = !this.#main?.transport.redis && this.#sends.size === 0 && now() > this.#mainSince + BORROW_MAX;
    if (closed || returned || (this.#users.size === 0 && this.#main && this.#main.idle > MAIN_IDLE_MAX)) {
      this.#main?.close(closed);
      this.#main = undefined;
    }
    for (const connection of this.#connections) {
      connection.tick(TICK);
      if (closed || (this.#spare.has(connection) && connection.idle > SPARE_IDLE_MAX)) connection.close(closed);
      if (connection.error) for (const set of [this.#connections, this.#spare]) set.delete(connection);
    }
    if (closed) this.#fail(closed);
    this.#chooseMain();
    if (closed || this.#users.size + this.#connections.size + this.#sends.size === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
  }
}
