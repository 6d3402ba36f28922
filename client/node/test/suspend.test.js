// A suspend of the host, which advances the uptime and the wall clock, but no timer.
import assert from "node:assert/strict";
import { once } from "node:events";
import os from "node:os";
import { test } from "node:test";
import { LockLostError, Locks } from "redfence";
import { connect, server, until } from "./support.js";

const locks = new Locks(connect());
const ttl = 600_000;

function stepWallClock(ms) {
  const read = Date.now;
  Date.now = () => read() + ms;
}

function suspend(ms) {
  const read = os.uptime;
  os.uptime = () => read() + ms / 1000;
  stepWallClock(ms);
}

test("a step of the wall clock ends no lease", ({ name }) => locks.mutex(name, { ttl }).run(({ check }) => {
  for (const step of [ttl, -3 * ttl]) {
    stepWallClock(step);
    assert.doesNotThrow(check);
  }
}));

test("check fails at once after a suspend", async ({ name }) => {
  const grant = await locks.mutex(name, { ttl }).acquire();
  suspend(ttl);
  assert.throws(grant.check, LockLostError);
  await assert.rejects(grant.release(), LockLostError);
});

test("a suspend aborts the signal", { timeout: 30_000 }, ({ name }) => assert.rejects(locks.mutex(name, { ttl }).run(({ signal }) => {
  suspend(ttl);
  return once(signal, "abort");
}), LockLostError));

test("a shorter suspend is followed by a renewal", ({ name }) => locks.mutex(name, { ttl }).run(async () => {
  await server.pexpire(name, ttl / 2);
  suspend(ttl / 2);
  await until(async () => (await server.pttl(name)) > ttl / 2);
}));
