// The worker of tests/clients, whose worker_test.go describes the protocol.
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { LockHeldError, LockLostError, Locks } from "redfence";

const { default: Redis } = await import(process.env.IOREDIS ?? "ioredis");
const [mode, username, ...addresses] = process.argv.slice(2);
const nodes = addresses.map((address) => ({ host: address.split(":")[0], port: Number(address.split(":")[1]) }));

const login = username ? { username, password: "secret" } : {};
const client = {
  single: () => new Redis({ ...nodes[0], ...login }),
  small: () => new Redis({ ...nodes[0], ...login }),
  sentinel: () => new Redis({ name: "mymaster", sentinels: nodes, ...login }),
  cluster: () => new Redis.Cluster(nodes, { redisOptions: login }),
}[mode]();
const locks = new Locks(client.on("error", (error) => console.error("the application's client:", error.message)));
const [objects, holds, next] = [{}, {}, {}];
let closed = false;
const actions = { stop: () => process.kill(process.pid, "SIGSTOP"), close: () => (client.disconnect(), (closed = true)) };

function say(id, ...words) {
  console.log(id, ...words);
  actions[next[id]]?.();
  delete next[id];
}

function lockOf(kind, name, ttl) {
  if (Number(kind)) return locks.semaphore(name, Number(kind), { ttl });
  return kind === "read" ? locks.rwlock(name, { ttl }).read : locks.mutex(name, { ttl });
}

async function run(id, kind, name, ttl, wait) {
  const hold = (holds[id] = { controller: new AbortController() });
  const lock = (objects[[kind, name, ttl]] ??= lockOf(kind, name, Number(ttl)));
  const left = new Promise((resolve) => (hold.leave = resolve));
  const work = async (grant) => {
    const signalled = () => console.log(id, "signal");
    hold.grant = grant;
    grant.signal.addEventListener("abort", signalled);
    say(id, "granted", `${grant.token}${grant.held ? "" : " ended"}`);
    await left;
    grant.signal.removeEventListener("abort", signalled);
  };
  try {
    await lock.run(work, { wait: wait < 0 ? undefined : Number(wait), signal: hold.controller.signal });
    say(id, "ok");
  } catch (error) {
    if (error instanceof LockLostError) return say(id, "lost");
    if (error instanceof LockHeldError) return say(id, "held");
    say(id, error === hold.controller.signal.reason ? "cancelled" : `error ${error}`);
  }
}

async function loop(kind, name, ...millis) {
  const [ttl, wait, work, duration] = millis.map(Number);
  const [lock, end] = [lockOf(kind, name, ttl), performance.now() + duration];
  let [grants, timeouts] = [0, 0];
  do {
    try {
      await lock.run(() => work && setTimeout(work), { wait });
      grants++;
    } catch (error) {
      if (!(error instanceof LockHeldError)) return `error ${error}`;
      timeouts++;
    }
  } while (performance.now() < end);
  return `looped ${grants} ${timeouts}`;
}

for await (const line of createInterface({ input: process.stdin })) {
  const [command, id, ...args] = line.split(" ");
  if (command === "hold") run(id, ...args);
  if (command === "loop") loop(...args).then((outcome) => console.log(id, outcome));
  if (command === "send") client[args[0].toLowerCase()](...args.slice(1)).then(() => say(id, "ok"), (error) => say(id, `error ${error}`));
  if (command === "close") say(id, actions.close() && "ok");
  if (command === "then") next[id] = args[0];
  if (command === "check") console.log(id, String(holds[id].grant.held));
  if (command === "leave") holds[id].leave();
  if (command === "cancel") holds[id].controller.abort();
}
if (!closed) process.exit();
