// The application's client: its modes, its settings and its end.
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import os from "node:os";
import { Transform } from "node:stream";
import { test } from "node:test";
import tls from "node:tls";
import { Locks } from "redfence";
import { connect, driver, faulty, info, node, Redis, run, server, token, until, url } from "./support.js";

const modes = {
  single: (options, nodes) => new Redis({ ...nodes.at(-1), ...options }),
  sentinel: (options, sentinels) =>
    new Redis({ name: "mymaster", sentinels, sentinelTLS: options.tls, enableTLSForSentinelMode: true, ...options }),
  cluster: ({ natMap, lazyConnect, ...redisOptions }, nodes) => new Redis.Cluster(nodes, { natMap, lazyConnect, redisOptions }),
};

async function listen(listener) {
  await once(listener.on("connection", (socket) => socket.unref()).listen(0, "127.0.0.1").unref(), "listening");
  return { host: "127.0.0.1", port: listener.address().port };
}

/** Makes the node name a silent address as a member. The node has only half of the list without it. */
const withMember = ({ host, port }) => new Transform({
  transform(reply, _, done) {
    const member = `${host}:${port}`;
    const field = `$18\r\nredfence_addresses\r\n$${member.length}\r\n${member}`;
    done(null, String(reply).replace("$16\r\nredfence_members\r\n:1", () => field));
  },
});

for (const [mode, make] of Object.entries(modes)) {
  test(`${mode}: a wait has TLS, natMap and the password, and a hung node is skipped`, { timeout: 30_000 }, async () => {
    await server.call("ACL", "SETUSER", mode, "on", ">secret", "+@lock", "~*");
    const [psk, ciphers] = [Buffer.alloc(32, 1), "PSK+HIGH"]; // needs no certificate
    const hung = await listen(net.createServer());
    const proxy = await listen(tls.createServer({ ciphers, pskCallback: () => psk }, (near) => {
      near.on("error", () => {}).pipe(net.connect(node).unref().on("error", () => {})).pipe(withMember(hung)).pipe(near);
    }));
    const secure = { ciphers, pskCallback: () => ({ psk, identity: mode }), checkServerIdentity: () => {} };
    const options = { username: mode, password: "secret", tls: secure, natMap: { [process.env.REDFENCE_ADDR]: proxy }, lazyConnect: true };
    const lock = new Locks(connect({}, make(options, [hung, proxy]))).mutex(mode);
    const [grant, next] = [await lock.acquire(), lock.run(() => info(mode, "user"))];
    await until(async () => (await info(mode, "waiting")) === 1);
    await grant.release();
    assert.equal(await next, mode);
  });

  for (const [connectionName, rule, want] of [[undefined, "+", `caf__1:${process.pid}`], ["billing", "+", "billing"], [undefined, "-", ""]]) {
    test(`${mode}: commands and waits have the client name "${want}", also after a reconnect`, async (t) => {
      t.mock.method(os, "hostname", () => "caf\u00e9 1");
      const username = crypto.randomUUID();
      await server.call("ACL", "SETUSER", username, "on", ">secret", "~*", "+@all", `${rule}client|setname`);
      const client = connect({}, make({ username, password: "secret", connectionName, lazyConnect: true }, [node]));
      const lock = new Locks(client).mutex(username);
      const [grant, next, killed] = [await lock.acquire(), lock.run(token), new Set()];
      const list = async () => [...(await server.client("LIST")).matchAll(/^id=(\d+) .* name=(\S*) .* cmd=lock\..* user=(\S+)/gm)]
        .filter(([, id, , user]) => user === username && !killed.has(id));
      for (const round of ["connect", "reconnect"]) {
        await until(async () => (await list()).length > 0);
        for (const [, id, name] of await list()) {
          assert.equal(name, want, round);
          killed.add(id);
          await server.client("KILL", "ID", id);
        }
      }
      await Promise.all([grant.release(), next]);
      const refusals = (await server.call("ACL", "LOG")).filter((entry) => entry.includes(username));
      assert.deepEqual(refusals.map((entry) => entry[entry.indexOf("count") + 1]), want ? [] : [1]);
      assert.equal(await client.client("GETNAME"), connectionName ?? null);
    });
  }

  test(`${mode}: a wrong password is an error`, { timeout: 30_000 }, async () => {
    await assert.rejects(new Locks(connect({}, make({ username: "nobody", password: "wrong" }, [node]))).mutex(mode).run(token), /WRONGPASS/);
    assert.equal(await server.exists(mode), 0);
  });

  test(`${mode}: a program lives until it closes its client, and its exit releases nothing`, async () => {
    await Promise.all([false, true].map(async (lazyConnect) => {
      const name = `exit:${mode}:${lazyConnect}`;
      const program = `
        const Redis = require("${driver}");
        const client = (${make})({ lazyConnect: ${lazyConnect} }, [${JSON.stringify(node)}]);
        const lock = new (require("redfence").Locks)(client).mutex("${name}", { ttl: 600_000 });
        lock.locked().then(() => Promise.all([lock.run(() => {}), lock.run(() => {})])).then(() => lock.run(async () => {
          for (const _ of [1, 2]) lock.acquire().catch((error) => console.log(error.name));
          await lock.acquire({ wait: 100 }).catch(() => client.disconnect());
          await new Promise(() => {});
        }));`;
      assert.equal(await run(process.execPath, ["-e", program]), "LockError\nLockError");
      await until(async () => (await info(name, "waiting")) === 0);
      assert(await info(name, "token"));
    }));
  });
}

test("a Cluster client has the password of its URL", async () => {
  await server.call("ACL", "SETUSER", "url", "on", ">secret", "+@lock", "~*");
  const client = connect({}, new Redis.Cluster([url.replace("//", "//url:secret@")]));
  assert.equal(await new Locks(client).mutex("url").run(() => info("url", "user")), "url");
});

test("a refused database is an error", () => assert.rejects(new Locks(connect({ db: 99_999 })).mutex("db").run(assert.fail), /out of range/));

test("neither the application's BLPOP nor a closed connection stops a command", async () => {
  const seen = new Set();
  const client = faulty((command, { stream }) => seen.has(command) || (seen.add(command), stream.end()), { autoResendUnfulfilledCommands: false });
  client.blpop("never", 0).catch(() => {});
  await new Locks(client).mutex("blpop", { ttl: 3000 }).run(() => until(() => seen.has("LOCK.CHECK")));
});

test("the connection ends with the client, which can connect again", async () => {
  let stream;
  const client = faulty((_, connection) => (stream = connection.stream));
  const lock = new Locks(client).mutex("again");
  await lock.run(token);
  await Promise.all([once(client, "end"), client.quit()]);
  assert(stream.destroyed);
  client.disconnect();
  await client.connect();
  await lock.run(token);
});

test("the database of select() applies while the client reconnects", async () => {
  const client = connect();
  await client.select(2);
  await client.call("LOCK.ACQUIRE", "reconnecting", "rival", 60_000);
  for (const state of ["reconnecting", "connecting", "connect", "ready"]) {
    client.stream.destroy();
    await once(client, state);
    await assert.rejects(new Locks(client).mutex("reconnecting").run(token, { wait: 0 }), { name: "LockHeldError" }, state);
    await client.ping();
  }
  await client.select(3);
  assert(await new Locks(client).mutex("reconnecting").run(token, { wait: 0 }));
});
