// The cases beyond the shared program of tests/clients: a blocked event loop, a close, and NOPERM.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { LockError, Locks } from "redfence";
import { connect, faulty, info, server, token, until } from "./support.js";

/** Moves the package's clock, as a blocked event loop would. */
function skip(t, ms) {
  const now = performance.now.bind(performance);
  t.mock.method(performance, "now", () => now() + ms);
}

async function queued(lock, start) {
  const waiter = start();
  await until(async () => (await info(lock.name, "waiting")) === 1);
  await lock.locked(); // so the reply to the waiter has arrived
  return { waiter };
}

for (let awaits = 0; awaits < 5; awaits++) {
  test(`acquire returns a valid grant if the last holder blocks the event loop after ${awaits} awaits`, async (t) => {
    const lock = new Locks(connect()).mutex(`stale:${awaits}`);
    const first = await lock.acquire();
    const { waiter } = await queued(lock, () => lock.acquire());
    await first.release();
    for (let i = 0; i < awaits; i++) await null;
    skip(t, 30_000);
    assert((await waiter).held);
    await (await waiter).release();
  });
}

test("a handover yields a grant if the event loop is blocked beyond the wait and its allowance", async () => {
  const lock = new Locks(connect()).mutex("overdue", { ttl: 24_000 });
  const first = await lock.acquire();
  const { waiter } = await queued(lock, () => lock.run(token, { wait: 2000 }));
  await first.release();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10_100);
  assert((await waiter) > first.token);
});

test("without time for another attempt, run fails before the work", async (t) => {
  // Both replies arrive in one read.
  const pause = (stream) => (stream.pause(), until(async () => await server.exists("late-work")).then(() => stream.resume()));
  const locks = new Locks(faulty((command, { stream }, args) => void (command === "LOCK.ACQUIRE" && args[1] === "neighbor" && pause(stream))));
  let started = false;
  const [neighbor, late] = await Promise.allSettled([
    locks.mutex("neighbor").run(() => skip(t, 30_000)),
    locks.mutex("late-work").run((grant) => (started = !grant.held), { wait: 0 }),
  ]);
  assert(neighbor.reason instanceof LockError && (late.status === "fulfilled" || late.reason instanceof LockError) && !started);
});

for (const close of ["quit", "disconnect"]) {
  test(`releases outlive ${close}, also those that are queued or need a new connection`, async () => {
    let connection;
    const client = faulty((_, copy) => (connection = copy));
    const names = Array.from({ length: 200 }, (_, i) => `${close}:${i}`);
    const grants = await Promise.all(names.map((name) => new Locks(client).mutex(name).acquire()));
    await new Locks(client).mutex(close).locked(); // so that is the main connection
    await Promise.all([once(connection, "end"), connection.stream.destroy()]);
    await Promise.all([...grants.map((grant) => grant.release()), client[close]()]);
    assert.equal(await server.exists(names), 0);
  });
}

test("a release in an outage keeps neither waits nor itself beyond the close", { timeout: 20_000 }, async () => {
  const client = faulty((command) => command === "LOCK.RELEASE" && Promise.reject(new Error("down")));
  const lock = new Locks(client).mutex("outage", { ttl: 600_000 });
  const grant = await lock.acquire();
  const { waiter } = await queued(lock, () => lock.run(assert.fail));
  const ends = [];
  const calls = [grant.release(), waiter].map((call) => call.catch((error) => ends.push(error.name)));
  client.disconnect();
  await Promise.all(calls);
  assert.deepEqual(ends, ["LockError", "LockLostError"]);
});

test("renewals borrow a client with another user only while their own gets NOPERM", async () => {
  const rules = (name, keys) => server.call("ACL", "SETUSER", name, "reset", "on", ">secret", "+@all", keys);
  await Promise.all([rules("configured", "~*"), rules("logged-in", "~*")]);
  const client = connect({ username: "configured", password: "secret" });
  await client.auth("logged-in", "secret");
  const renewsAs = (user) => until(async () => new RegExp(`cmd=lock.check .*user=${user}\\b`).test(await server.client("LIST")));
  await new Locks(client).mutex("revoked", { ttl: 3000 }).run(async () => {
    await rules("configured", "resetkeys");
    await renewsAs("logged-in");
    await rules("configured", "~*");
    await renewsAs("configured");
  });
});

test("a grant is lost when its client is closed", { timeout: 20_000 }, async () => {
  const client = connect();
  await client.ping();
  const grant = await new Locks(client).mutex("unrenewed", { ttl: 600_000 }).acquire();
  await Promise.all([once(grant.signal, "abort"), client.quit()]);
  assert(!grant.held);
  assert.throws(grant.check, { name: "LockLostError", message: /is closed/ });
  assert.equal(await server.exists("unrenewed"), 1);
});
