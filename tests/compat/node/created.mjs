// redislock and its two descendants, ioredis-lock and @microfleet/ioredis-lock: a lock
// is made by createLock, and errors say what wasn't done.

import { ioredis } from "./drivers.mjs";

const patient = { retries: 2_000, delay: 20 };

class Locker {
  #client;
  #make;
  #lease;
  #held;

  constructor(client, make, name, lease) {
    this.#client = client;
    this.#make = make;
    this.#lease = lease;
    this.key = name;
  }

  tryLock() {
    this.#held = this.#make({ timeout: this.#lease, retries: 0 });
    return accepted(this.#held.acquire(this.key), /^Could not acquire lock/);
  }

  async lock() {
    this.#held = this.#make({ timeout: this.#lease, ...patient });
    await this.#held.acquire(this.key);
  }

  extend() {
    return accepted(this.#held.extend(this.#lease), /had expired$/);
  }

  async token() {
    try {
      return await confirmedToken(this.#client, this.key, this.#held, this.#lease);
    } catch (err) {
      if (!/had expired$/.test(err.message)) throw err;
      return null;
    }
  }

  unlock() {
    return accepted(this.#held.release(), /had expired$/);
  }
}

async function confirmedToken(client, name, lock, lease) {
  // token-begin ioredis-lock
  const token = await client.eval("return redis.call('LOCK.TOKEN', KEYS[1])", 1, name);
  await lock.extend(lease); // after the read: it throws if the token may be a successor's
  // token-end
  return token;
}

// accepted says whether the library did it. An error that isn't a plain no is thrown.
async function accepted(act, refusal) {
  try {
    await act;
    return true;
  } catch (err) {
    if (!refusal.test(err.message)) throw err;
    return false;
  }
}

export async function createdLock(library, driver, addresses, connect = ioredis) {
  const [client] = await connect(driver, addresses);
  const { createLock } = library.createLock ? library : library.default;
  return (name, lease) => new Locker(client, (options) => createLock(client, options), name, lease);
}
