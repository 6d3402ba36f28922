// Locks follow the application's client: its database, its user and its commands.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Locks } from "redfence";
import { connect, info, Redis, server, token, until, url } from "./support.js";

const user = (name, ...rules) => server.call("ACL", "SETUSER", name, "on", ">secret", "+@all", "~*", ...rules);
const userOf = (lock) => lock.run(() => info(lock.name, "user"), { wait: 0 });
const kinds = {
  single: (options) => connect(options),
  pipelining: (options) => connect({ ...options, enableAutoPipelining: true }),
  cluster: ({ lazyConnect, ...redisOptions } = {}) => connect({}, new Redis.Cluster([url], { lazyConnect, redisOptions })),
};

for (const [kind, make] of Object.entries(kinds)) {
  test(`${kind}: after an auth() before new Locks(), locks borrow the client only for NOPERM`, async () => {
    const [client, name] = [make({ username: "guest", password: "secret", lazyConnect: true }), `before:${kind}`];
    await Promise.all([user(name), user("guest", "resetkeys", "~open")]);
    await client.connect();
    await client.auth(name, "secret");
    const locks = new Locks(client);
    assert.equal(await userOf(locks.mutex(name)), name);
    assert.equal(await userOf(locks.mutex("open")), "guest");
    await locks.mutex("open").run(() => user("guest", "resetkeys"));
    assert.equal(await server.exists("open"), 0);
  });

  test(`${kind}: after a later auth(), a BLPOP delays no lock`, async () => {
    const [client, name] = [make(), `after:${kind}`];
    const lock = new Locks(client).mutex(name);
    await user(name);
    await client.auth(name, "secret");
    await assert.rejects(client.auth("nobody", "wrong"));
    client.blpop("never", 0).catch(() => {});
    assert.equal(await userOf(lock), name);
  });

  test(`${kind}: a release follows the writes of the work`, async () => {
    const [client, name] = [make(), `writes:${kind}`];
    await client.ping();
    await new Locks(client).mutex(name).run(() => void [client.blpop("never", 0.3), client.set(`${name}:value`, "new")]);
    assert.equal(await server.get(`${name}:value`), "new");
  });
}

test("a release doesn't hang behind BLPOP 0, and neither does the first acquire", { timeout: 30_000 }, async () => {
  const client = connect();
  await client.ping();
  client.blpop("never", 0).catch(() => {});
  await new Locks(client).mutex("stuck").run(() => void client.set("stuck:value", 1).catch(() => {}));
  assert.equal(await server.exists("stuck", "stuck:value"), 0);
});

test("a reconnect undoes auth() for new locks", async () => {
  const client = connect();
  const lock = new Locks(client).mutex("undone");
  await Promise.all([user("undone"), client.ping()]);
  await client.auth("undone", "secret");
  client.stream.destroy();
  await once(client, "ready");
  assert.equal(await userOf(lock), "default");
});

test("locks follow a SELECT, but not one that fails", async () => {
  const client = connect();
  await client.call("SELECT", 5);
  const lock = new Locks(client).mutex("forms");
  const moves = [() => {}, () => client.select(6), () => client.call("select", 7), () => assert.rejects(client.select(99_999))];
  for (const move of [...moves, () => client.pipeline().select(8).exec()]) {
    await move();
    assert.equal(await lock.run(() => client.exists("forms")), 1, `${move}`);
  }
});

test("a grant gets a changed password", async () => {
  await user("rotated");
  const login = { username: "rotated", password: "secret", lazyConnect: true };
  const clients = [connect(login), connect({}, new Redis.Cluster([url], { redisOptions: login, lazyConnect: true }))];
  const grants = await Promise.all(clients.map((client) => new Locks(client).rwlock("rotated").read.acquire()));
  await user("rotated", "resetpass", ">new");
  for (const { options } of clients) (options.redisOptions ?? options).password = "new";
  await server.client("KILL", "USER", "rotated");
  for (const grant of grants) await grant.release();
  assert.equal(await server.exists("rotated"), 0);
});

test("a borrowed connection keeps its database, and is left when it blocks", async () => {
  await user("borrower", "maxclients=1");
  const client = connect({ username: "borrower", password: "secret" });
  await client.ping();
  const lock = new Locks(client).mutex("borrowed");
  await lock.run(() => client.select(2));
  assert.match(await client.client("INFO"), / db=2 /);
  await lock.run(async () => {
    client.blpop("never", 0).catch(() => {});
    await user("borrower", "maxclients=2");
  });
  assert(await lock.run(token, { wait: 0 }));
});

test("a release waits for no read, and its wait is no part of the work", async () => {
  const client = connect();
  await client.ping();
  const lock = new Locks(client).mutex("reads", { atMost: 1000 });
  let read = false;
  await lock.run(() => void [client.blpop("reads:jobs", 20), client.get("reads:value").then(() => (read = true))]);
  assert(!read);
  await server.lpush("reads:jobs", 1);
  const grant = await lock.acquire();
  await Promise.all([client.blpop("never", 1.1), client.set("reads:value", 1), grant.release(), client.quit()]);
  assert.equal(await server.exists("reads"), 0);
});

test("a grant outlives a login whose password is unknown", async () => {
  const client = connect();
  await Promise.all([user("passing"), client.ping()]);
  await client.auth("passing", "secret");
  await new Locks(client).mutex("passing").run(() => (client.stream.destroy(), once(client, "ready")));
  assert.equal(await server.exists("passing"), 0);
});

test("a password in the options replaces that of an earlier auth()", async () => {
  await user("twice", ">second");
  const client = connect({ username: "twice", password: "secret" });
  const lock = new Locks(client).mutex("twice");
  await client.auth("twice", "second");
  await user("twice", "resetpass", `>${(client.options.password = "third")}`);
  client.blpop("never", 0).catch(() => {});
  assert.equal(await userOf(lock), "twice");
});

for (const event of ["connect", "ready"]) {
  test(`the first lock follows a select() in a listener for ${event}`, async () => {
    const client = connect().on(event, () => client.select(9));
    assert.equal(await new Locks(client).mutex(event).run(() => client.exists(event)), 1);
  });
}

test("a lock object stays in its database while it is held or awaited", async (t) => {
  const [client, warned] = [connect(), t.mock.method(process, "emitWarning", () => {})];
  const { read, write } = new Locks(client).rwlock("pinned");
  const [grant, waiter] = [await write.acquire(), write.acquire()];
  await client.select(1);
  await assert.rejects(read.acquire({ wait: 0 }), { name: "LockHeldError" });
  await grant.release();
  await assert.rejects(write.acquire({ wait: 0 }), { name: "LockHeldError" });
  await (await waiter).release();
  for (const lock of [read, write]) assert.equal(await lock.run(() => client.exists("pinned")), 1);
  assert.equal(warned.mock.calls.filter((call) => /fragile/.test(call.arguments[0])).length, 1);
});

test("a SELECT in an aborted transaction moves no lock, and the next one does", async () => {
  const client = connect();
  const lock = new Locks(client).mutex("aborted");
  await client.watch("aborted:key");
  await server.set("aborted:key", 1);
  assert.equal(await client.multi().select(2).exec(), null);
  assert.equal(await lock.run(() => server.exists("aborted")), 1);
  await client.select(2);
  assert.equal(await lock.run(() => client.exists("aborted")), 1);
});

test("a blocked client delays an acquire only if its SELECT has no reply", async () => {
  const client = connect();
  const lock = new Locks(client).mutex("unsure");
  await client.select(2);
  client.blpop("never", 0).catch(() => {});
  assert.equal(await lock.run(() => connect({ db: 2 }).exists("unsure")), 1);
  client.select(3).catch(() => {});
  await assert.rejects(lock.run(assert.fail, { signal: AbortSignal.timeout(1) }), { name: "TimeoutError" });
  await assert.rejects(lock.run(assert.fail, { wait: 0 }), { name: "UnavailableError", message: /SELECT/ });
});

for (const quota of [1, 9]) {
  test(`the option db turns following off, with a quota of ${quota}`, async () => {
    await user(`fixed${quota}`, `maxclients=${quota}`);
    const client = connect({ username: `fixed${quota}`, password: "secret" });
    await client.call("SELECT", 2);
    assert.equal(await new Locks(client, { db: 0 }).mutex("fixed").run(() => server.exists("fixed")), 1);
    assert.match(await client.client("INFO"), / db=2 /);
  });
}

test("bad options are refused", () => {
  for (const options of [{ db: -1 }, { db: "2" }, { db: 0.5 }, { flushTimeout: NaN }, { flushTimeout: "0" }]) {
    assert.throws(() => new Locks(server, options), RangeError);
  }
});

for (const flushTimeout of [0, 50]) {
  test(`a flushTimeout of ${flushTimeout} lets a release overtake`, { timeout: 30_000 }, async () => {
    const client = connect();
    const lock = new Locks(client, { flushTimeout }).mutex("flush", { ttl: 600_000 });
    await lock.run(() => void Promise.allSettled([client.blpop("never", 600), client.set("flush:value", 1)]));
    assert.equal(await server.exists("flush", "flush:value"), 0);
  });
}

test("locks, waits and a failover leave the client untouched", async () => {
  const [client, control] = [connect(), connect()];
  const [id] = await Promise.all([client.client("ID"), control.ping()]);
  const methods = (object) => Object.entries(object).filter(([name, value]) => typeof value === "function" && name !== "auth");
  const before = [client, Redis.prototype].map(methods);
  await client.multi({ pipeline: false });
  const lock = new Locks(client).mutex("untouched");
  assert.deepEqual(await client.exec(), []);
  const [grant, waiter] = [await lock.acquire(), lock.run(token)];
  await until(async () => (await info("untouched", "waiting")) === 1);
  await server.client("KILL", "ADDR", await info("untouched", "client-addr"));
  const write = new Redis.Command("set", ["untouched:value", 1]);
  const [written, callbacks] = [client.sendCommand(write), methods(write)];
  await Promise.all([grant.release(), waiter, written]);
  assert.deepEqual([client, Redis.prototype, write].map(methods), [...before, callbacks]);
  assert.equal(await client.client("ID"), id);
  const [calls, expected] = [client, control].map((one) => {
    let stack;
    one.stream.write = () => (stack = new Error().stack);
    one.get("key").catch(() => {});
    return stack;
  });
  assert.equal(calls, expected);
});

test("a lazy proxy of the client works", async () => {
  const real = connect();
  const client = new Proxy({}, { get: (_, key) => real[key]?.bind?.(real) ?? real[key], set: (_, key, value) => Reflect.set(real, key, value) });
  const lock = new Locks(client).mutex("proxied");
  await user("proxied");
  await client.auth("proxied", "secret");
  assert.equal(await userOf(lock), "proxied");
});

test("iovalkey works, and a Cluster without a private member is refused", async () => {
  const { default: Valkey } = await import("iovalkey");
  for (const client of [new Valkey(url), new Valkey.Cluster([url])]) assert(await new Locks(connect({}, client)).mutex("valkey").run(token));
  const odd = Object.assign(new Redis.Cluster([url], { lazyConnect: true }), { connectionPool: {} });
  assert.throws(() => new Locks(odd), /not supported.*connectionPool/);
});

test("a BLPOP behind a SELECT delays no acquire, also after a reconnect", { timeout: 30_000 }, async () => {
  const [client, observer] = [connect(), connect({ db: 2 })];
  const lock = new Locks(client).mutex("behind");
  void Promise.allSettled([client.select(2), client.blpop("behind:jobs", 0)]);
  assert.equal(await lock.run(() => observer.exists("behind")), 1);
  client.stream.destroy();
  await once(client.once("connect", () => client.get("key").catch(() => {})), "ready");
  assert.equal(await lock.run(() => observer.exists("behind")), 1);
  // At a close, ioredis 5 would leave the rejection of its own SELECT unhandled.
  await Promise.all([observer.lpush("behind:jobs", 1, 2), client.ping()]);
});

test("no SELECT moves a borrowed command, and that moves no client", async () => {
  await user("overtaken", "maxclients=1");
  const client = connect({ username: "overtaken", password: "secret", enableAutoPipelining: true });
  await client.ping();
  const lock = new Locks(client, { db: 0 }).mutex("overtaken");
  await lock.run(token);
  const selected = new Promise((resolve) => setImmediate(() => resolve(client.select(2))));
  assert.equal(await lock.run(() => server.exists("overtaken")), 1);
  await selected.then(() => client.call("SELECT", 3));
  await lock.run(token);
  assert.match(await client.client("INFO"), / db=3 /);
});

test("a NOPERM of the client's own user doesn't reach the client, or wait for it", { timeout: 30_000 }, async () => {
  await user("denied", "resetkeys", "~never");
  for (const blocked of [false, true]) {
    const client = connect({ username: "denied", password: "secret", reconnectOnError: ({ message }) => assert.doesNotMatch(message, /NOPERM/) });
    await client.ping();
    if (blocked) client.blpop("never", 0).catch(() => {});
    await assert.rejects(new Locks(client).mutex("denied").run(token), /NOPERM/);
  }
});

test("a release follows a write under fake timers", { timeout: 30_000 }, async (t) => {
  const client = connect();
  const grant = await new Locks(client).mutex("fake").acquire();
  t.mock.method(globalThis, "setTimeout", () => ({ unref() {} }));
  t.mock.method(globalThis, "setInterval", () => ({ unref() {} }));
  await Promise.all([client.set("fake:value", 1), grant.release()]);
  assert.equal(await server.exists("fake"), 0);
});
