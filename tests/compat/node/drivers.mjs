// Clients of each driver, one an address, connected before a case begins.

const defaultSettings = "DEFAULT_SETTINGS" in process.env;

// A master that is down must cost its vote at once: by themselves the drivers keep
// its commands until it is back.
const ioredisMaster = defaultSettings ? {} : { enableOfflineQueue: false };
const nodeRedisMaster = defaultSettings ? {} : { disableOfflineQueue: true };

// settled resolves when a client has connected, or failed to for the first time.
function settled(client) {
  return new Promise((resolve) => {
    client.once("ready", resolve);
    client.once("error", resolve);
  });
}

// ioredis makes a client of each address, of any version of ioredis or of iovalkey.
export async function ioredis(driver, addresses, keyPrefix = "") {
  const Redis = driver.default;
  const clients = addresses.map((address) => {
    const options = addresses.length > 1 ? ioredisMaster : {};
    // ioredis 4 takes no user name out of a URL.
    const username = new URL(address).username || undefined;
    const client = new Redis(address, { username, keyPrefix, ...options });
    client.on("error", () => {});
    return client;
  });
  await Promise.all(clients.map(settled));
  return clients;
}

// nodeRedis makes a client of each address, of any version of node-redis since 4.
export async function nodeRedis(driver, addresses, keyPrefix) {
  const clients = addresses.map((address) => {
    const options = addresses.length > 1 ? nodeRedisMaster : {};
    const client = driver.createClient({ url: address, keyPrefix, ...options });
    client.on("error", () => {});
    return client;
  });
  const connected = clients.map(settled);
  // Connecting goes on as long as the master is down, so nobody waits for it.
  clients.forEach((client) => client.connect().catch(() => {}));
  await Promise.all(connected);
  return clients;
}

// prefixing returns the function that makes clients of a driver which has the option keyPrefix, or undefined.
export function prefixing(driver) {
  if (/^io(redis|valkey)/.test(driver)) return ioredis;
  return driver === "redis" ? nodeRedis : undefined;
}

// glide makes a client of each address. Its own limit of 250 ms for a command is short
// for a busy machine.
export function glide(driver, addresses) {
  const options = (address) => {
    const { protocol, username, password, hostname, port } = new URL(address);
    return {
      addresses: [{ host: hostname, port: Number(port) }],
      useTLS: protocol === "rediss:",
      credentials: username ? { username, password } : undefined,
      requestTimeout: defaultSettings ? undefined : 5_000,
    };
  };
  return Promise.all(addresses.map((address) => driver.GlideClient.createClient(options(address))));
}
