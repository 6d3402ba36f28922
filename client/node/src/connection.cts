// A pipelined connection to one node. It never reconnects or resends: a fault fails all its commands, and ends its waits.

import type { RedisOptions } from "ioredis";
import type { Client } from "./client.cjs";
import { nodeFault, replyOf } from "./errors.cjs";
import { socket } from "./internals.cjs";
import { now, onAbort, waitTime } from "./time.cjs";
import type { Transport } from "./transport.cjs";

/** The number of commands that a renewal can find ahead of it, apart from other renewals. */
const IN_FLIGHT_MAX = 64;
/** Milliseconds for which LOCK.POLL blocks. Its reply shows that the node is alive. */
const POLL_TIME = 1_000;

export type Arguments = (string | number)[];
export type Command = [string, ...Arguments];
/** The order in which commands are sent. A handover is a release, the end of a wait, or the acquire of a reserved lock. */
export type Priority = "renewal" | "handover" | "other";

/** The result of an acquire command. If it has joined the queue, notice resolves at the end of the wait, with its status if there is one. */
export interface Attempt {
  reply?: unknown;
  notice?: Promise<string | void>;
  /** Ends the wait with a status, unless it has ended. */
  leave?: (status: string) => void;
  /** Why the node has refused the wait. */
  refusal?: string;
}

export class Connection {
  /** Why it was closed. */
  error: Error | undefined;
  /** Milliseconds for which the current command may block. */
  blocks = 0;
  readonly ready: Promise<unknown>;
  #timeout: number;
  /** Rejects each call that has no result yet. */
  readonly #pending = new Set<(error: Error) => void>();
  readonly #unsent = { handover: new Set<() => void>(), other: new Set<() => void>() };
  /** Ends each open wait, by its id. */
  readonly #waits = new Map<string, (status?: string) => void>();
  #nextId = 0;
  #pollDue = false;
  #yielding = 0;
  #polls = 0;
  #inFlight = 0;
  #silence = 0;

  constructor(readonly transport: Transport, readonly node: RedisOptions, timeouts: Client["timeouts"]) {
    this.#timeout = timeouts.connect;
    this.ready = this.#schedule(() => transport.open((error) => this.close(error)), "other");
    this.ready.then(() => (this.#timeout = timeouts.reply), (error: Error) => this.close(error));
  }

  async call([name, ...args]: Command, priority: Priority = "other"): Promise<unknown> {
    await this.ready;
    return this.#schedule(() => this.transport.call(name, ...args), priority);
  }

  /** Sends an acquire command. Unless the connection is borrowed, that waits in the queue until the deadline or the signal. */
  async acquire(command: Command, priority: Priority, deadline: number, signal: AbortSignal): Promise<Attempt> {
    const send = async (): Promise<Attempt> => {
      if (signal.aborted) return {};
      if (!this.transport.redis || now() >= deadline) return { reply: await this.transport.call(...command) };
      const id = String(this.#nextId++);
      try {
        const reply = await this.transport.call(...command, "WAIT", waitTime(deadline), "ASYNC", id);
        if (reply !== "WAITING" || this.error) return { reply };
        return { notice: this.#notice(id, signal), leave: (status) => this.#leave(id, status) };
      } catch (error) {
        if (replyOf(error).startsWith("WAITFULL")) return { refusal: replyOf(error) };
        throw error;
      }
    };
    await this.ready;
    return this.#schedule(send, priority);
  }

  /** Lets all promises that are ready run first. The caller's next commands still join the current burst. */
  async yield(): Promise<void> {
    this.#yielding++;
    await new Promise((resume) => process.nextTick(resume));
    this.#yielding--;
  }

  close(error = new Error("the connection was closed")): void {
    if (this.error) return;
    this.error = error;
    this.transport.redis?.disconnect();
    socket(this.transport.redis)?.destroy();
    for (const end of this.#waits.values()) end();
    for (const reject of this.#pending) reject(error);
  }

  /** Milliseconds since the last reply, or 0 during a command. */
  get idle(): number {
    return this.#pending.size > 0 ? 0 : this.#silence;
  }

  /** Milliseconds for which a reply has been due. */
  get overdue(): number {
    return this.#pending.size === 0 ? 0 : this.#silence - (this.#pending.size === this.#polls ? POLL_TIME : this.blocks);
  }

  /** Advances the timeout. With a clock, a blocked event loop would look like a hung node. */
  tick(ms: number): void {
    this.#silence += ms;
    if (this.overdue > this.#timeout) this.timeOut();
  }

  timeOut(): void {
    this.close(new Error(`timed out waiting for ${this.transport.awaited}`));
  }

  async #notice(id: string, signal: AbortSignal): Promise<string | void> {
    const notice = new Promise<string | void>((end) => this.#waits.set(id, end));
    const undo = onAbort(signal, () => this.#leave(id));
    if (this.#waits.size === 1) this.#pollSoon();
    const status = await notice;
    this.#waits.delete(id);
    undo();
    return status;
  }

  #leave(id: string, status?: string): void {
    if (this.#waits.has(id)) this.call(["LOCK.LEAVE", id], "handover").catch(() => this.close());
    this.#waits.get(id)?.(status);
  }

  /** Ends the current burst of commands with LOCK.POLL if waits are open. Any command ends the poll before it. */
  #pollSoon(): void {
    if (this.#pollDue || this.#waits.size === 0) return;
    this.#pollDue = true;
    socket(this.transport.redis)?.cork(); // the commands of one write share a commit
    const end = (): void => {
      if (this.#yielding > 0) return void Promise.resolve().then(() => process.nextTick(end));
      // An error of the poll, such as NOPERM, must not become that of the other commands.
      this.#poll().catch(() => this.close());
      socket(this.transport.redis)?.uncork();
      this.#pollDue = false;
    };
    process.nextTick(end);
  }

  async #poll(): Promise<void> {
    const reply = this.#schedule(() => this.transport.call("LOCK.POLL", POLL_TIME), "renewal");
    this.#polls++;
    const notices = (await reply) as string[];
    for (let i = 0; i < notices.length; i += 2) this.#waits.get(notices[i]!)?.(notices[i + 1]);
    if (--this.#polls === 0) this.#pollSoon();
  }

  #schedule<T>(request: () => Promise<T>, priority: Priority): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.error) return reject(this.error);
      if (this.#pending.size <= this.#polls) this.#silence = Math.max(this.overdue, 0);
      this.#pending.add(reject);
      const weight = priority === "renewal" ? 0 : 1;
      const send = (): void => {
        this.#inFlight += weight;
        this.#pollSoon();
        void request().then(resolve, (error: Error) => (nodeFault(error) ? this.close(error) : reject(error))).then(() => {
          this.#inFlight -= weight;
          this.#silence = 0;
          this.#pending.delete(reject);
          this.#flush();
        });
      };
      if (priority === "renewal") return send();
      this.#unsent[priority].add(send);
      this.#flush();
    });
  }

  #flush(): void {
    for (const queue of [this.#unsent.handover, this.#unsent.other]) {
      for (const send of queue) {
        if (this.error || this.#inFlight >= IN_FLIGHT_MAX) return;
        queue.delete(send);
        send();
      }
    }
  }
}

/** Returns a map of RESP3, a flat list of RESP2, or null as an object. */
export function fields(reply: unknown): Record<string, unknown> {
  if (!Array.isArray(reply)) return { ...(reply as object | null) };
  const list: unknown[] = reply;
  return Object.fromEntries(list.flatMap((key, i) => (i % 2 ? [] : [[String(key), list[i + 1]]])));
}
