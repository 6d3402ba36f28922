// Many waiters in one process. load.js has the large numbers.
import assert from "node:assert/strict";
import { test } from "node:test";
import { LockHeldError, Locks } from "redfence";
import { connect, connections, faulty, info, server, token, until } from "./support.js";

const take = (name) => server.call("LOCK.ACQUIRE", name, "rival", 600_000);
const free = (name) => server.call("LOCK.RELEASE", name, "rival");
const queued = (name, count = 1) => until(async () => (await info(name, "waiting")) === count);

/** Creates a user, and returns the options of its client. */
async function user(username, ...rules) {
  await server.call("ACL", "SETUSER", username, "on", ">secret", "+@all", "~*", ...rules);
  return { username, password: "secret", connectionName: username, lazyConnect: true };
}

/** Starts waits for held names. Returns a function that frees the names, and awaits the grants. */
async function standbys(locks, prefix, length) {
  const names = Array.from({ length }, (_, i) => `${prefix}:${i}`);
  await Promise.all(names.map(take));
  const waits = names.map((name) => locks.mutex(name).run(token));
  return () => Promise.all([...waits, ...names.map(free)]);
}

test("the waiters for one name share a connection, and keep their order through its loss", async () => {
  const [client, order] = [connect(await user("turns")), []];
  const lock = () => new Locks(client).mutex("turns");
  await take("turns");
  const waits = Array.from({ length: 100 }, (_, i) => lock().run(() => order.push(i)));
  await queued("turns", 100);
  await assert.rejects(lock().acquire({ wait: 20 }), LockHeldError);
  await assert.rejects(lock().acquire({ signal: AbortSignal.timeout(20) }), { name: "TimeoutError" });
  assert.equal(await info("turns", "waiting"), 100);
  assert.equal(await server.client("KILL", "USER", "turns"), 1);
  await until(async () => (await connections("turns")) === 1);
  await queued("turns", 100);
  await Promise.all([...waits, free("turns")]);
  assert.deepEqual(order, [...waits.keys()]);
});

test("waiting readers hold together, and don't overtake a writer", async () => {
  const { read, write } = new Locks(server).rwlock("readers");
  await take("readers");
  const [readers, writer, last] = [[read.acquire(), read.acquire(), read.acquire()], write.run(token), read.run(token)];
  await queued("readers", 5);
  await free("readers");
  for (const grant of await Promise.all(readers)) await grant.release();
  assert((await writer) < (await last));
});

test("a burst of commands has one poll, and a reserved lock is taken before further joins", async () => {
  const sent = [];
  const locks = new Locks(faulty((command, _, [, name]) => sent.push(command === "LOCK.POLL" ? command : name)));
  await Promise.all(["first", "burst"].map(take));
  const first = locks.mutex("first").acquire();
  await queued("first");
  const readers = Array.from({ length: 2000 }, () => locks.rwlock("burst").read.run(token));
  await Promise.all([free("first"), first, queued("burst", 2000)]);
  assert(sent.lastIndexOf("first") < sent.lastIndexOf("burst"));
  assert(sent.filter((name) => name === "LOCK.POLL").length < 1000);
  await Promise.all([...readers, free("burst"), (await first).release()]);
});

test("a cancelled wait passes its reservation on", async () => {
  const controller = new AbortController();
  const client = faulty((command, { stream }) => command === "LOCK.POLL" && stream.prependOnceListener("data", (reply) => {
    if (reply.includes("READY")) controller.abort();
  }));
  await take("reserved");
  const cancelled = assert.rejects(new Locks(client).mutex("reserved").acquire({ signal: controller.signal }), { name: "AbortError" });
  await queued("reserved");
  await Promise.all([free("reserved"), cancelled]);
  assert.equal(await server.exists("reserved"), 0);
});

test("the waiters of a paused process rejoin", async () => {
  const lock = new Locks(connect()).mutex("paused");
  await take("paused");
  const waits = Array.from({ length: 20 }, () => lock.run(token));
  await queued("paused", 20);
  const freed = free("paused");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2500); // outlasts the reservation
  await Promise.all([...waits, freed]);
});

test("a process that is too busy for every reservation still gets the lock", async () => {
  const late = async (command, _, [, name, owner]) => {
    if (command !== "LOCK.ACQUIRE" || (await server.type(name)) !== "lock") return;
    await server.call("LOCK.CANCEL", name, owner); // as if the reservation had expired
    await take(name);
  };
  await take("busy");
  const granted = new Locks(faulty(late)).mutex("busy").run(token, { wait: 30_000 });
  for (let turn = 0; turn < 2; turn++) await queued("busy").then(() => free("busy"));
  await granted;
});

test("WAITFULL only delays a wait", async () => {
  let refusals = 3;
  const full = (command) => refusals-- > 0 && Promise.reject(Object.assign(new Error("WAITFULL too many waits"), { command }));
  const end = await standbys(new Locks(faulty(full, await user("full"))), "full", 1);
  await queued("full:0");
  assert.equal(await connections("full"), 1);
  await end();
});
