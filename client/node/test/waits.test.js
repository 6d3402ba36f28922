// Many waiters in one process. load.js has the large numbers.
import assert from "node:assert/strict";
import { test } from "node:test";
import { LockHeldError, Locks } from "redfence";
import { Queues, Waiter } from "../dist/queues.cjs";
import { connect, connections, faulty, info, server, token, until } from "./support.js";

const take = (name) => server.call("LOCK.ACQUIRE", name, "rival", 600_000);
const free = (name) => server.call("LOCK.RELEASE", name, "rival");
const queued = (name) => until(async () => (await info(name, "waiting")) === 1);

/** Starts waits for held names. Returns a function that frees the names, and awaits the grants. */
async function standbys(locks, prefix, length) {
  const names = Array.from({ length }, (_, i) => `${prefix}:${i}`);
  await Promise.all(names.map(take));
  const waits = names.map((name) => locks.mutex(name).run(token));
  return () => Promise.all([...waits, ...names.map(free)]);
}

test("the waiters for one name share a connection, and keep their order", async () => {
  const [client, order] = [connect({ connectionName: "turns", lazyConnect: true }), []];
  const lock = () => new Locks(client).mutex("turns");
  await take("turns");
  const waits = Array.from({ length: 100 }, (_, i) => lock().run(() => order.push(i)));
  await queued("turns");
  await assert.rejects(lock().acquire({ wait: 20 }), LockHeldError);
  await assert.rejects(lock().acquire({ signal: AbortSignal.timeout(20) }), { name: "TimeoutError" });
  assert.equal(await connections("turns"), 2);
  await Promise.all([...waits, free("turns")]);
  assert.deepEqual(order, [...waits.keys()]);
  await until(async () => (await connections("turns")) === 1);
});

test("waiting readers hold together, and don't overtake a writer", async () => {
  const { read, write } = new Locks(server).rwlock("readers");
  await take("readers");
  const [readers, writer, last] = [[read.acquire(), read.acquire(), read.acquire()], write.run(token), read.run(token)];
  await queued("readers");
  await free("readers");
  for (const grant of await Promise.all(readers)) await grant.release();
  assert((await writer) < (await last));
});

test("standbys use 16 connections, and leave another name its turn in the cluster's queue", async () => {
  const locks = new Locks(connect({ connectionName: "standby", lazyConnect: true }));
  const end = await standbys(locks, "standby", 18);
  await until(async () => (await connections("standby")) === 17);
  const endOther = await standbys(locks, "other", 1);
  await queued("other:0");
  assert.equal(await connections("standby"), 17);
  await Promise.all([end(), endOther()]);
});

test("at the quota, waiters poll and make room for a release", async () => {
  await server.call("ACL", "SETUSER", "few", "on", ">secret", "+@lock", "~*", "maxclients=4");
  let main;
  const options = { username: "few", password: "secret", connectionName: "few", lazyConnect: true };
  const locks = new Locks(faulty((_, connection) => (main ??= connection), options));
  const grant = await locks.mutex("quota").acquire();
  const end = await standbys(locks, "quota", 30);
  await until(async () => (await connections("few")) === 4);
  await server.call("ACL", "SETUSER", "few", "maxclients=2");
  main.stream.destroy();
  await grant.release();
  await end();
});

test("a head that has had a turn gets another, although new heads keep arriving", () => {
  const queues = new Queues();
  const join = (waiter = new Waiter([], false)) => (queues.takeSlot(waiter), waiter);
  const [old, ...others] = Array.from({ length: 17 }, () => join());
  queues.passSlot(old);
  join(old);
  for (const other of others.slice(0, 2)) {
    join();
    queues.leave(other, true);
  }
  assert(old.slot);
});
