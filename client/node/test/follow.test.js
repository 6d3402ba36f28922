// Locks follow the application's client: its database, its user and its commands.
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Locks } from "redfence";
import { connect, info, Redis, server, token, url } from "./support.js";

const user = (name, ...rules) => server.call("ACL", "SETUSER", name, "on", ">secret", "+@all", "~*", ...rules);
const userOf = (lock) => lock.run(() => info(lock.name, "user"), { wait: 0 });
const kinds = {
  single: () => connect(),
  pipelining: () => connect({ enableAutoPipelining: true }),
  cluster: () => connect({}, new Redis.Cluster([url])),
};

for (const [kind, make] of Object.entries(kinds)) {
  test(`${kind}: locks have the user of an auth() before new Locks()`, async () => {
    const [client, name] = [make(), `before:${kind}`];
    await user(name);
    await client.auth(name, "secret");
    assert.equal(await userOf(new Locks(client).mutex(name)), name);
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

test("locks follow every form of SELECT, but not one that fails", async () => {
  const client = connect();
  await client.call("SELECT", 5);
  const lock = new Locks(client).mutex("forms");
  const moves = [() => {}, () => client.select(6), () => client.call("Select", 7), () => assert.rejects(client.select(99_999))];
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
