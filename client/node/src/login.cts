// The user of the application's client. ioredis keeps no record of auth(), so that method is wrapped.

import type { Cluster, Redis, RedisOptions } from "ioredis";
import { socket } from "./internals.cjs";

export type Credentials = Pick<RedisOptions, "username" | "password">;
type Auth = (this: unknown, ...args: unknown[]) => unknown;

interface Call extends Credentials {
  /** The password that the options had then. A later one is newer than the call's. */
  replaced?: string;
  /** Set when it has succeeded. */
  on?: { socket: unknown };
}

export const optionsOf = (redis: Redis | Cluster): RedisOptions => ("nodes" in redis ? redis.options.redisOptions : redis.options) ?? {};

export class Login {
  /** The last one that has succeeded, and those without a reply: they already apply to the application's next command. */
  #calls: Call[] = [];

  constructor(readonly redis: Redis | Cluster) {
    const target = redis as unknown as { auth: Auth };
    const [first, note] = [target.auth, this.#note.bind(this)];
    const parent = Object.hasOwn(target, "auth") ? undefined : (Object.getPrototypeOf(target) as { auth?: Auth } | null);
    // A proxy keeps the properties of a mock. A later patch of the prototype applies too.
    const apply = (_: Auth, self: unknown, args: unknown[]): unknown => note(args, (parent?.auth ?? first).apply(self, args));
    if (first) Reflect.set(target, "auth", new Proxy(first, { apply }));
  }

  get credentials(): Credentials {
    const { username, password } = optionsOf(this.redis);
    if (this.redis.status === "ready") this.#calls = this.#calls.filter(({ on }) => !on || on.socket === socket(this.redis));
    const call = this.#calls.at(-1);
    const newer = call && (call.username !== (username || "default") || call.replaced === password);
    return newer ? { username: call.username, password: call.password } : { username, password };
  }

  get user(): string {
    return this.credentials.username || "default";
  }

  #note(args: unknown[], result: unknown): unknown {
    const [password, username = "default"] = args.flat().filter((arg) => typeof arg !== "function").map(String).reverse();
    const { username: own, password: replaced } = optionsOf(this.redis);
    if (this.redis.status === "connect" && username === (own || "default") && password === (replaced ?? "")) return result; // a handshake
    const call: Call = { username, password, replaced };
    this.#calls.push(call);
    const noted = Promise.resolve(result).then((reply) => {
      call.on = { socket: socket(this.redis) };
      this.#calls = this.#calls.filter((other) => other === call || !other.on);
      return reply;
    }, (error: unknown) => {
      this.#calls = this.#calls.filter((other) => other !== call);
      throw error;
    });
    if (typeof args.at(-1) === "function") noted.catch(() => {}); // the callback gets the error
    return noted;
  }
}
