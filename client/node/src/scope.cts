// What the acquires of one lock object share: the client, the options of Locks and, while one of them is open, the database.

import type { Client } from "./client.cjs";
import { UnavailableError } from "./errors.cjs";
import { optionsOf } from "./login.cjs";
import { FAILOVER_DELAY_MAX, now, onAbort, settles } from "./time.cjs";

export interface LocksOptions {
  /** The database of the locks. By default they follow the client. */
  db?: number;
  /** Milliseconds for which a release waits for the client's pending writes; 0 turns that off. By default 3,000, and more behind BLPOP. */
  flushTimeout?: number;
}

export class Scope {
  #open = 0;
  #db = 0;

  constructor(readonly client: Client, readonly options: LocksOptions) {}

  /** Returns the database of an acquire, which must call leave at its end. */
  async enter(deadline: number, signal?: AbortSignal): Promise<number> {
    const found = this.#open > 0 ? this.#db : (this.options.db ?? this.client.database.selected());
    const db = typeof found === "number" ? found : await this.#await(found, deadline, signal);
    if (this.#open++ === 0) this.#db = db;
    if (this.options.db === undefined && db !== Number(optionsOf(this.client.redis).db ?? 0)) {
      this.client.warn("locks follow the client's SELECT, which is fragile, so pass db to Locks", `now database ${db}`);
    }
    return this.#db;
  }

  leave(): void {
    this.#open--;
  }

  async #await(db: Promise<number>, deadline: number, signal?: AbortSignal): Promise<number> {
    const stop = new AbortController();
    const [undo, timer] = [onAbort(signal, () => stop.abort()), setInterval(() => this.client.closed() && stop.abort(), FAILOVER_DELAY_MAX)];
    const settled = await settles(db, deadline - now(), stop.signal);
    undo();
    clearInterval(timer);
    signal?.throwIfAborted();
    if (settled && !this.client.closed()) return db;
    throw this.client.closed() ?? new UnavailableError("can't tell the client's database after its SELECT, so pass db to Locks: no reply");
  }
}
