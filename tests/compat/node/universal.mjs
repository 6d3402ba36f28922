// redlock-universal: createLock for one address, createRedlock for several.

import { glide, ioredis, nodeRedis } from "./drivers.mjs";

const once = { retryAttempts: 0 };
const patient = { retryAttempts: 2_000, retryDelay: 40 };

class Locker {
  #make;
  #lease;
  #lock;
  #handle;
  #read;

  constructor(make, read, name, lease) {
    this.#make = make;
    this.#read = read;
    this.#lease = lease;
    this.key = name;
  }

  #acquire(retries) {
    this.#lock = this.#make({ key: this.key, ttl: this.#lease, ...retries });
    return this.#lock.acquire();
  }

  async tryLock() {
    try {
      this.#handle = await this.#acquire(once);
      return true;
    } catch (err) {
      if (!/already held|quorum not achieved/.test(err.cause?.message)) throw err;
      return false;
    }
  }

  async lock() {
    this.#handle = await this.#acquire(patient);
  }

  extend() {
    return this.#lock.extend(this.#handle, this.#lease);
  }

  token() {
    return this.#read(this.#handle);
  }

  unlock() {
    return this.#lock.release(this.#handle);
  }
}

async function ioredisToken(client, handle) {
  // token-begin universal-ioredis
  const script = "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])";
  const token = await client.eval(script, 1, handle.key, handle.value);
  // token-end
  return token;
}

async function nodeRedisToken(client, handle) {
  // token-begin universal-node-redis
  const script = "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])";
  const token = await client.eval(script, { keys: [handle.key], arguments: [handle.value] });
  // token-end
  return token;
}

async function glideToken(client, handle) {
  // token-begin universal-glide
  const token = await client.customCommand(["LOCK.TOKEN", handle.key, handle.value]);
  // token-end
  return token;
}

function opener(usual, read, adapterOf) {
  return async (library, driver, addresses, connect = usual) => {
    const clients = await connect(driver, addresses);
    const adapters = clients.map((client) => adapterOf(library, client));
    const make = adapters.length === 1
      ? (options) => library.createLock({ adapter: adapters[0], ...options })
      : (options) => library.createRedlock({ adapters, ...options });
    return (name, lease) => new Locker(make, (handle) => read(clients[0], handle), name, lease);
  };
}

export const onIoredis = opener(ioredis, ioredisToken, ({ IoredisAdapter }, client) => new IoredisAdapter(client));
export const onNodeRedis = opener(nodeRedis, nodeRedisToken, ({ NodeRedisAdapter }, client) => new NodeRedisAdapter(client));
export const onGlide = opener(glide, glideToken, ({ GlideAdapter }, client) => new GlideAdapter(client));
