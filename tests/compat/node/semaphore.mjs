// redis-semaphore: its mutexes, and its counting semaphores with room for one.

import { ioredis } from "./drivers.mjs";

const room = 1;
const patience = 50_000; // ms
const retryInterval = 20; // ms

class Locker {
  #make;
  #lease;
  #held;
  #read;

  constructor(make, read, key, lease, hasToken) {
    this.#make = make;
    this.#read = read;
    this.#lease = lease;
    this.key = key;
    this.hasToken = hasToken;
  }

  // It would renew by itself, and so never run out.
  #options(more) {
    return { lockTimeout: this.#lease, refreshInterval: 0, acquireTimeout: patience, retryInterval, ...more };
  }

  tryLock() {
    this.#held = this.#make(this.#options({ acquireAttemptsLimit: 1 }));
    return this.#held.tryAcquire();
  }

  lock() {
    this.#held = this.#make(this.#options({}));
    return this.#held.acquire();
  }

  // What its timer does, asked for: a lock that is held already under an identifier is
  // taken over by renewing it.
  extend() {
    const { identifier } = this.#held;
    return this.#make(this.#options({ identifier, acquiredExternally: true })).tryAcquire();
  }

  token() {
    return this.#read(this.#held);
  }

  // The library doesn't tell whether there was something to release.
  async unlock() {
    await this.#held.release();
  }
}

async function mutexToken(client, name, mutex) {
  // token-begin redis-semaphore-mutex
  const script = "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])";
  const token = await client.eval(script, 1, "mutex:" + name, mutex.identifier);
  // token-end
  return token;
}

async function semaphoreToken(client, name, semaphore) {
  // token-begin redis-semaphore
  const script = "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])";
  const token = await client.eval(script, 1, "semaphore:" + name, semaphore.identifier);
  // token-end
  return token;
}

function opener(kind, make) {
  return async (library, driver, addresses, connect = ioredis) => {
    const clients = await connect(driver, addresses);
    // Seats have a token for the value that a majority holds; a sorted set has one only for each member.
    const hasToken = kind === "mutex" || clients.length === 1;
    const read = kind === "mutex" ? mutexToken : semaphoreToken;
    return (name, lease) =>
      new Locker((options) => make(library, clients, name, options), (held) => read(clients[0], name, held), `${kind}:${name}`, lease, hasToken);
  };
}

export const mutex = opener("mutex", ({ Mutex }, [client], name, options) => new Mutex(client, name, options));
export const redlockMutex = opener("mutex", ({ RedlockMutex }, clients, name, options) => new RedlockMutex(clients, name, options));
export const semaphore = opener("semaphore", ({ Semaphore }, [client], name, options) => new Semaphore(client, name, room, options));
export const redlockSemaphore = opener("semaphore", ({ RedlockSemaphore }, clients, name, options) =>
  new RedlockSemaphore(clients, name, room, options));
