// The longest hold time.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { HeldTooLongError, LockLostError, Locks } from "redfence";
import { connect, server, token, until } from "./support.js";

const locks = new Locks(connect());
const hang = ({ signal }) => signal.aborted || once(signal, "abort");
const kinds = {
  mutex: (name, options) => locks.mutex(name, options),
  multi: (name, options) => locks.multi([name, `${name}2`], options),
  read: (name, options) => locks.rwlock(name, options).read,
  write: (name, options) => locks.rwlock(name, options).write,
  semaphore: (name, options) => locks.semaphore(name, 2, options),
};

for (const [kind, make] of Object.entries(kinds)) {
  test(`${kind}: atMost aborts the work, which keeps the lock until it returns`, { timeout: 30_000 }, async ({ name }) => {
    let seen;
    await assert.rejects(make(name, { ttl: 600_000, atMost: 50 }).run(async (grant) => {
      await hang(grant);
      seen = [grant.signal.reason.name, grant.held, await server.exists(name)];
    }), HeldTooLongError);
    assert.deepEqual(seen, ["HeldTooLongError", false, 1]);
    assert.equal(await server.exists(name), 0);
  });
}

test("the lease of hung work is renewed until atMost, and then expires", async ({ name }) => {
  const grant = await locks.mutex(name, { ttl: 2000, atMost: 2100 }).acquire();
  await until(async () => !(await server.exists(name)));
  assert.throws(grant.check, HeldTooLongError);
  await assert.rejects(grant.release(), LockLostError);
});

test("the wait doesn't count for atMost", { timeout: 30_000 }, async ({ name }) => {
  const began = performance.now();
  await server.call("LOCK.ACQUIRE", name, "rival", 600);
  await assert.rejects(locks.mutex(name, { atMost: 500 }).run(hang), HeldTooLongError);
  assert(performance.now() - began > 1000);
});

test("atMost is any number above 0", { timeout: 30_000 }, async ({ name }) => {
  for (const atMost of [0, -1, NaN, "1", true, null]) assert.throws(() => locks.mutex(name, { atMost }), /RangeError: atMost must be/);
  for (const atMost of [600_000, 2 ** 40, Infinity]) assert(await locks.mutex(name, { atMost }).run(token));
  await assert.rejects(locks.mutex(name, { atMost: 1e-6 }).run(hang), HeldTooLongError);
});
