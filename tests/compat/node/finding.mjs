// ioredis and node-redis as clients that are told three addresses and find a node by themselves.
// docs/connecting.md gives the reasons for the tuned settings.

const name = "mymaster";
// In milliseconds.
const timeout = 10_000;
const idleTimeout = 4_000;
const pingInterval = 1_000;

async function ready(client) {
  client.on("error", () => {});
  await new Promise((resolve) => client.once("ready", resolve));
  return client;
}

const ioredis = {
  sentinel({ default: Redis }, sentinels, login, tuned) {
    const settings = tuned ? { socketTimeout: timeout } : {};
    return ready(new Redis({ sentinels, name, ...login, sentinelUsername: login.username, sentinelPassword: login.password, ...settings }));
  },
  cluster({ default: Redis }, places, login, tuned) {
    const settings = tuned ? { socketTimeout: timeout } : {};
    return ready(new Redis.Cluster(places, { redisOptions: { ...login, ...settings } }));
  },
};

async function connected(client) {
  client.on("error", () => {});
  await client.connect();
  return client;
}

const nodeRedis = {
  sentinel({ createSentinel }, sentinelRootNodes, login, tuned) {
    const settings = tuned ? { pingInterval, socket: { socketTimeout: idleTimeout } } : {};
    return connected(createSentinel({ name, sentinelRootNodes, nodeClientOptions: login, sentinelClientOptions: { ...login, ...settings } }));
  },
  cluster({ createCluster }, places, login, tuned) {
    const settings = tuned ? { pingInterval, socket: { socketTimeout: idleTimeout, reconnectStrategy: 100 } } : {};
    return connected(createCluster({ rootNodes: places.map((socket) => ({ socket })), defaults: { ...login, ...settings } }));
  },
};

// find makes the client, in the list that the libraries take.
export async function find(driver, mode, addresses, tuned) {
  const urls = addresses.map((address) => new URL(address));
  const places = urls.map(({ hostname, port }) => ({ host: hostname, port: Number(port) }));
  const login = { username: urls[0].username || undefined, password: urls[0].password || undefined };
  const clients = driver.createCluster ? nodeRedis : ioredis;
  return [await clients[mode](driver, places, login, tuned)];
}
