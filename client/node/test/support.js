// What the tests share. They need a node at REDFENCE_ADDR, which make clients starts. IOREDIS names the driver's package.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { after } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { promisify } from "node:util";

export const driver = process.env.IOREDIS ?? "ioredis";
export const { default: Redis } = await import(driver);
export const url = `redis://${process.env.REDFENCE_ADDR}`;
export const node = { host: new URL(url).hostname, port: Number(new URL(url).port) };
export const token = (grant) => grant.token;

const clients = [];
after(() => clients.forEach((client) => client.disconnect()));

export function connect(options = {}, client = new Redis(url, options)) {
  clients.push(client);
  return client.on("error", () => {});
}

export const server = connect({ lazyConnect: true });

/** Returns a client whose duplicates await fault before each command. */
export function faulty(fault, options) {
  const client = connect(options);
  client.duplicate = (settings) => {
    const copy = Redis.prototype.duplicate.call(client, settings);
    copy.call = async (...args) => (await fault(args[0], copy, args), Redis.prototype.call.apply(copy, args));
    return copy;
  };
  return client;
}

export async function info(name, field, client = server) {
  const fields = await client.call("LOCK.INFO", name);
  return fields?.[fields.indexOf(field) + 1];
}

/** Returns the number of connections with a connectionName. */
export const connections = async (name) => (await server.client("LIST")).split(` name=${name} `).length - 1;

export async function until(condition) {
  for (const deadline = performance.now() + 30_000; !(await condition()); await pause(10)) assert(performance.now() < deadline, "timeout");
}

/** Returns the output of a program, which must exit with 0. */
export async function run(file, args, cwd) {
  const failed = (error) => assert.fail(`${error.message}\n${error.stdout}`);
  return (await promisify(execFile)(file, args, { cwd, timeout: 120_000 }).catch(failed)).stdout.trim();
}
