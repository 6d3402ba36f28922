// The load program of tests/clients/load_test.go: node --expose-gc load.js ADDRESS SCENARIO N
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { setImmediate as yieldTurn, setTimeout as pause } from "node:timers/promises";
import { Locks } from "redfence";

const { default: Redis } = await import(process.env.IOREDIS ?? "ioredis");
const [address, scenario, n] = [process.argv[2], process.argv[3], Number(process.argv[4])];
const client = new Redis(`redis://app:secret@${address}`);
const locks = new Locks(client);
const name = (i) => `node:${scenario}:${i}`;
const times = (length, make) => Array.from({ length }, (_, i) => make(i));
const take = (key) => client.call("LOCK.ACQUIRE", key, "rival", 600_000);
const free = (key) => client.call("LOCK.RELEASE", key, "rival");
const files = () => readdirSync("/dev/fd").length;

async function until(condition) {
  for (const deadline = performance.now() + 300_000; !(await condition()); await pause(10)) assert(performance.now() < deadline, "timeout");
}

async function waiters(keys) {
  const [distinct, last, inside] = [[...new Set(keys)], {}, new Set()];
  await Promise.all(distinct.map(take));
  const before = files();
  let sockets = 0;
  const waits = keys.map((key) => new Locks(client).mutex(key).run(async ({ token }) => {
    assert(!inside.has(key) && token > (last[key] ?? 0));
    inside.add(key);
    [last[key], sockets] = [token, Math.max(sockets, files() - before)];
    await yieldTurn();
    inside.delete(key);
  }));
  await until(async () => (await client.call("LOCK.INFO", keys[0])).some((field, i, all) => field === "waiting" && all[i + 1] > 0));
  const began = performance.now();
  const took = await locks.mutex(name("free")).run(() => Math.round(performance.now() - began));
  assert.deepEqual(last, {});
  await Promise.all([...waits, ...distinct.map(free)]);
  const figures = `all granted on ${sockets} sockets, a free name in ${took} ms`;
  assert(sockets <= 1 && took < 3000, figures);
  return figures;
}

async function held() {
  const grants = await Promise.all(times(1000, (i) => locks.mutex(name(i), { ttl: 3000 }).acquire()));
  let commands = 0;
  for (const end = performance.now() + n * 1000; performance.now() < end; commands += 101) {
    await Promise.all([client.blpop(name("list"), 3), ...times(100, () => client.incr(name("counter")))]);
  }
  await Promise.all(grants.map((grant) => grant.release()));
  return `none of 1000 locks lost, beside ${commands} commands`;
}

/** Returns the least of several samples, which leaves out commands in flight. It takes up to 300 while all have too many handles. */
async function usage(handlesMax = Infinity) {
  const samples = [];
  while (samples.length < 5 || (samples.length < 300 && samples.every(([, handles]) => handles > handlesMax))) {
    await pause(10);
    globalThis.gc();
    samples.push([process.memoryUsage().heapUsed >> 10, process.getActiveResourcesInfo().length, files()]);
  }
  return times(3, (i) => Math.min(...samples.map((sample) => sample[i])));
}

/**
 * Requires that n steps take no resources, once the code is compiled.
 * Each wait that is still running has one more timer between two commands. That count falls again, unlike a leak's.
 */
async function flat(steps, { running = false } = {}) {
  await steps(Math.min(n, 3000));
  const before = await usage();
  const limits = [768, 4, 8].map((slack, i) => before[i] + slack);
  await steps(n);
  const after = await usage(running ? limits[1] : Infinity);
  const figures = ["heap KiB", "handles", "files"].map((what, i) => `${what} ${before[i]} -> ${after[i]}`).join(", ");
  assert(limits.every((limit, i) => after[i] <= limit), figures);
  return figures;
}

function cycles() {
  const { signal } = new AbortController();
  let next = 0;
  return flat((count) => Promise.all(times(32, async (task) => {
    for (let i = task; i < count; i += 32) await locks.mutex(name(task < 8 ? `shared${next++ >> 4}` : next++)).run(() => {}, { signal });
  })));
}

/** Has waits for each kind of round: some stay through the polls, some rejoin, and the others poll at a limit on waits. */
async function rounds() {
  const [{ setTimeout }, { call }, keys] = [globalThis, Redis.prototype, times(24, name)];
  const [staying, rejoining] = [keys.slice(0, 2), keys.slice(2, 4)];
  const limited = new Locks(client.duplicate({ connectionName: "limited", lazyConnect: true }));
  await Promise.all(keys.map(take));
  const counts = Object.fromEntries(keys.slice(staying.length).map((key) => [key, 0]));
  globalThis.setTimeout = (callback, ms) => setTimeout(callback, ms > 500 && ms <= 5000 ? 1 : ms);
  Math.random = () => 0; // jitter would take a pause beyond one timer, and the clock decides when such a pause ends
  Redis.prototype.call = function (...args) {
    if (args[1] in counts) counts[args[1]]++;
    if (args.includes("ASYNC") && rejoining.includes(args[1])) args[args.indexOf("WAIT") + 1] = 1;
    if (args.includes("ASYNC") && this.options.connectionName === "limited") {
      return Promise.reject(Object.assign(new Error("WAITFULL too many waits"), { command: args[0] }));
    }
    return call.apply(this, args);
  };
  const waits = keys.map((key, i) => (i < 4 ? locks : limited).mutex(key).run(() => {}));
  const least = () => Math.min(...Object.values(counts));
  const figures = await flat((count, goal = least() + count) => until(() => least() >= goal), { running: true });
  globalThis.setTimeout = setTimeout;
  Redis.prototype.call = call;
  await Promise.all([...waits, ...keys.map(free)]);
  return figures;
}

const scenarios = { "one-name": () => waiters(times(n, () => name(0))), "many-names": () => waiters(times(n, name)), held, cycles, rounds };
console.log(`${scenario} ${n}: ${await scenarios[scenario]()}, ${(performance.now() / 1000).toFixed(1)} s`);
client.disconnect();
