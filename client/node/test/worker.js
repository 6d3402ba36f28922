// The worker of tests/clients, whose worker_test.go describes the protocol.
import { createInterface } from "node:readline";
import { LockHeldError, LockLostError, Locks } from "redfence";

const { default: Redis } = await import(process.env.IOREDIS ?? "ioredis");
const [mode, ...addresses] = process.argv.slice(2);
const nodes = addresses.map((address) => ({ host: address.split(":")[0], port: Number(address.split(":")[1]) }));

const client = {
  single: () => new Redis(nodes[0]),
  sentinel: () => new Redis({ name: "mymaster", sentinels: nodes }),
  cluster: () => new Redis.Cluster(nodes),
}[mode]();
const locks = new Locks(client.on("error", (error) => console.error(error.message)));
const [objects, holds] = [{}, {}];

function lockOf(kind, name, ttl) {
  if (kind === "semaphore") return locks.semaphore(name, 2, { ttl });
  return kind === "read" ? locks.rwlock(name, { ttl }).read : locks.mutex(name, { ttl });
}

async function run(id, kind, name, ttl, wait) {
  const hold = (holds[id] = { controller: new AbortController() });
  const lock = (objects[[kind, name, ttl]] ??= lockOf(kind, name, Number(ttl)));
  const work = async (grant) => {
    const signalled = () => console.log(id, "signal");
    hold.grant = grant;
    grant.signal.addEventListener("abort", signalled);
    console.log(id, "granted", String(grant.token));
    await new Promise((resolve) => (hold.leave = resolve));
    grant.signal.removeEventListener("abort", signalled);
  };
  try {
    await lock.run(work, { wait: wait < 0 ? undefined : Number(wait), signal: hold.controller.signal });
    return "ok";
  } catch (error) {
    if (error instanceof LockLostError) return "lost";
    if (error instanceof LockHeldError) return "held";
    return error === hold.controller.signal.reason ? "cancelled" : `error ${error}`;
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const [command, id, ...args] = line.split(" ");
  if (command === "hold") run(id, ...args).then((outcome) => console.log(id, outcome));
  if (command === "check") console.log(id, String(holds[id].grant.held));
  if (command === "leave") holds[id].leave();
  if (command === "cancel") holds[id].controller.abort();
}
process.exit();
