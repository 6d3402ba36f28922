// The calls of a lock.
import assert from "node:assert/strict";
import { getEventListeners, once } from "node:events";
import { test } from "node:test";
import { LockError, LockHeldError, LockLostError, Locks, UnavailableError } from "redfence";
import { connect, faulty, info, Redis, server, token, until, url } from "./support.js";

const locks = new Locks(server);

test("waits keep their places beyond the driver's timeouts, and block no renewal", { concurrency: true }, async (t) => {
  const settings = [{ protocol: 2 }, { db: 3 }, { stringNumbers: true }, { enableAutoPipelining: true }, { lazyConnect: true, enableOfflineQueue: false }];
  await Promise.all(settings.map((options, i) => t.test(JSON.stringify(options), async () => {
    const [name, observer] = [`queue${i}`, connect({ db: options.db ?? 0 })];
    const lock = new Locks(connect({ commandTimeout: 1000, socketTimeout: 1000, ...options })).mutex(name, { ttl: 2000 });
    const waiters = [];
    const first = await lock.run(async (grant) => {
      while (waiters.length < 3) {
        waiters.push(lock.run(token));
        await until(async () => (await info(name, "waiting", observer)) === waiters.length);
      }
      const queued = async () => (await info(name, "waiters", observer)).map((fields) => fields.toSpliced(fields.indexOf("waited-ms"), 2));
      const [queue, checked] = [await queued(), performance.now() + 5500]; // a blocking wait checks the queue after 5 s
      await until(() => performance.now() > checked);
      assert.deepEqual(await queued(), queue);
      return grant.token;
    });
    const tokens = [first, ...(await Promise.all(waiters))];
    assert(tokens.every((value, n) => Number.isSafeInteger(value) && value > (tokens[n - 1] ?? 0)), `${tokens}`);
  })));
});

test("every command has the keyPrefix once", async () => {
  const prefixed = [
    connect({ keyPrefix: "app:" }),
    connect({}, new Redis.Cluster([url], { keyPrefix: "app:" })),
    connect({}, new Redis.Cluster([url], { redisOptions: { keyPrefix: "app:" } })),
  ];
  for (const client of prefixed) {
    const lock = new Locks(client).mutex("door");
    let waiter;
    await lock.run(async () => {
      waiter = lock.run(token);
      await until(async () => (await info("app:door", "waiting")) === 1);
      assert.equal(await client.set("door", "other", "NX"), null);
    });
    assert((await waiter) > 0);
    assert.deepEqual(await server.keys("app:*door"), []);
  }
});

test("contended waits share a connection, and leave no listener", async () => {
  const used = new Set();
  const [lock, { signal }] = [new Locks(faulty((_, connection) => used.add(connection))).mutex("counter"), new AbortController()];
  let count = 0;
  const add = async () => {
    const seen = count;
    await server.ping();
    count = seen + 1;
  };
  await Promise.all(Array.from({ length: 12 }, async () => {
    for (let i = 0; i < 20; i++) await lock.run(add, { signal });
  }));
  assert.equal(count, 240);
  assert.equal(used.size, 1);
  assert.deepEqual(getEventListeners(signal, "abort"), []);
});

test("an error of the work releases the lock, and becomes the cause of a loss", async () => {
  const [lock, error] = [locks.mutex("error"), new RangeError()];
  await assert.rejects(lock.run(() => Promise.reject(error)), (thrown) => thrown === error);
  const broken = lock.run(() => server.call("LOCK.BREAK", "error").then(() => Promise.reject(error)), { wait: 0 });
  await assert.rejects(broken, (thrown) => thrown instanceof LockLostError && thrown.cause === error);
});

test("a blocked event loop is a loss at the first check", async () => {
  const work = (grant) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
    assert.throws(grant.check, LockLostError);
    assert(grant.signal.aborted && !grant.held);
  };
  await assert.rejects(locks.mutex("blocked", { ttl: 300 }).run(work), (error) => error instanceof LockLostError && !error.cause);
});

test("a renewal that hangs delays no signal, and revives no lease", async () => {
  let lost, checked;
  const client = faulty((command) => (/EXTEND|CANCEL/.test(command) ? lost : (checked ||= command === "LOCK.CHECK")));
  const work = async (grant) => {
    lost = once(grant.signal, "abort");
    await server.pexpire("hung", 60_000);
    await until(() => checked);
    await client.ping();
    assert(!grant.held);
  };
  await assert.rejects(new Locks(client).mutex("hung", { ttl: 500 }).run(work), (error) => /not renewed/.test(error.message) && !error.cause);
});

test("the caller's signal stops the work, which keeps the lock until it returns", async () => {
  const [controller, lock] = [new AbortController(), locks.mutex("signal")];
  await lock.run(async (grant) => {
    controller.abort("stop");
    assert(grant.signal.reason === "stop" && grant.held);
    await assert.rejects(lock.run(token, { wait: 0 }), LockHeldError);
  }, { signal: controller.signal });
  await assert.rejects(lock.run(assert.fail, { signal: controller.signal }), (reason) => reason === "stop");
});

test("when no node replies", { concurrency: true }, async (t) => {
  const down = new Error("down");
  const failing = (command) => new Locks(faulty((sent) => sent === command && Promise.reject(down)));
  await Promise.all([
    t.test("a release is an error", () => assert.rejects(failing("LOCK.RELEASE").mutex("release", { ttl: 1000 }).run(token), /no node confirmed/)),
    t.test("an acquire has the driver's error", () =>
      assert.rejects(failing("LOCK.ACQUIRE").mutex("down").run(token, { wait: 0 }), (e) => e instanceof UnavailableError && e.cause === down)),
    t.test("locked is an error", () => assert.rejects(failing("LOCK.TOKEN").mutex("down").locked(), UnavailableError)),
    t.test("a grant without a reply is released", async () => {
      let releasing;
      const client = faulty((command, { stream }) => (command === "LOCK.ACQUIRE" ? stream.pause() : (releasing = true)));
      await assert.rejects(new Locks(client).mutex("late", { ttl: 600_000 }).run(assert.fail, { wait: 0 }), UnavailableError);
      await until(async () => releasing && !(await server.exists("late")));
    }),
  ]);
});

test("a final error is not retried", async () => {
  await server.call("ACL", "SETUSER", "js", "on", ">secret", "+@lock", "~team:*");
  const client = connect({ username: "js", password: "secret" });
  assert((await new Locks(client).mutex("team:door").run(token)) > 0);
  await assert.rejects(new Locks(client).mutex("door").run(token), /NOPERM/);
  await assert.rejects(new Locks(client).mutex("door").locked(), /NOPERM/);
  await client.quit();
  await assert.rejects(new Locks(client).mutex("team:door").run(token), LockError);
});

test("keep leaves the lease, however long", async () => {
  const lock = locks.mutex("keep", { ttl: 100 * 86_400_000, note: "me" });
  assert.equal(await lock.run(token, { keep: true, wait: 2 ** 40 }), await info("keep", "token"));
  assert.equal(await info("keep", "note"), "me");
});

test("a writer excludes readers", async () => {
  const { read, write } = locks.rwlock("rw");
  await read.run(() => read.run(() => assert.rejects(write.run(token, { wait: 0 }), LockHeldError)));
  await write.run(() => assert.rejects(read.run(token, { wait: 10 }), LockHeldError));
});

test("bad arguments are refused", async () => {
  assert.throws(() => new Locks({}), /ioredis/);
  assert.throws(() => locks.mutex(undefined), TypeError);
  for (const misplaced of [5000, { wait: 0 }]) assert.throws(() => locks.mutex("bad", misplaced), /ttl, note/);
  for (const misplaced of [5000, { ttl: 5000 }, AbortSignal.abort()]) await assert.rejects(locks.mutex("bad").run(token, misplaced), /wait, signal/);
  for (const bad of ["ab", [], ["a", 1]]) assert.throws(() => locks.multi(bad), TypeError);
  assert.throws(() => locks.multi(["a", "b"], { note: "me" }), TypeError);
  for (const bad of [-1, NaN, null]) {
    assert.throws(() => locks.mutex("bad", { ttl: bad }), RangeError);
    await assert.rejects(locks.mutex("bad").run(token, { wait: bad }), RangeError);
  }
});

test("a wait is in the database that the client has selected", async () => {
  const client = connect();
  await client.select(2);
  const lock = new Locks(client).mutex("selected");
  const { next } = await lock.run(async () => {
    const next = lock.run(token);
    await until(async () => (await info("selected", "waiting", client)) === 1);
    return { next };
  });
  assert((await next) > 0);
  assert.equal(await server.exists("selected"), 0);
});

test("closing the client between two attempts to connect ends a wait", { timeout: 30_000 }, async () => {
  const single = connect({ retryStrategy: () => 600_000 });
  const cluster = connect({}, new Redis.Cluster([url], { clusterRetryStrategy: () => 600_000 }));
  for (const client of [single, cluster]) {
    await client.ping();
    client.disconnect(true);
    await until(() => client.status === "reconnecting");
    const waiting = new Locks(client).mutex("closed").run(assert.fail);
    client.disconnect();
    await assert.rejects(waiting, /is closed/);
  }
});

test("a generator is refused", async () => {
  for (const work of [function* () { yield assert.fail(); }, async function* () { yield assert.fail(); }]) {
    for (const form of [work, work.bind(null), async () => work()]) await assert.rejects(locks.mutex("generator").run(form), /without the lock/);
  }
  assert(!(await locks.mutex("generator").locked()));
});

test("a grant releases only itself, in its own database, and reports a loss once", async () => {
  const client = connect();
  const lock = new Locks(client).mutex("separate");
  const first = await lock.acquire();
  await assert.rejects(lock.acquire({ wait: 0 }), LockHeldError);
  await server.call("LOCK.BREAK", "separate");
  const second = await lock.acquire();
  await assert.rejects(first.release(), LockLostError);
  await first[Symbol.asyncDispose]();
  assert(!first.held && second.held && (await lock.locked()));
  await client.select(4);
  await second.release();
  assert.equal(await server.exists("separate"), 0);
});

test("a multi lock waits for all its names, and is lost with one", async () => {
  const prefixed = new Locks(connect({ keyPrefix: "multi:" }));
  const [lock, reader] = [prefixed.multi(["b", "a", "b"], { ttl: 1500 }), await prefixed.rwlock("a").read.acquire()];
  assert(await lock.locked());
  const controller = new AbortController();
  const [cancelled, waiting] = [lock.acquire({ signal: controller.signal }), lock.acquire()];
  await until(async () => (await info("multi:a", "waiting")) === 2);
  controller.abort();
  await assert.rejects(cancelled, { name: "AbortError" });
  await reader.release();
  const grant = await waiting;
  const tokens = { a: await info("multi:a", "token"), b: await info("multi:b", "token") };
  assert.deepEqual([grant.name, grant.token, grant.tokens], ["b", Math.max(tokens.a, tokens.b), tokens]);
  await Promise.all([once(grant.signal, "abort"), server.call("LOCK.BREAK", "multi:a")]);
  await assert.rejects(grant.release(), /broken/);
  assert(!(await lock.locked()));
});
