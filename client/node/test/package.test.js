// The packed package in an application, under the application's tools with their defaults.
import assert from "node:assert/strict";
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { build } from "esbuild";
import { driver, run, server } from "./support.js";

const [root, app] = [join(import.meta.dirname, ".."), mkdtempSync(join(tmpdir(), "redfence-"))];
const node = (...args) => run(process.execPath, args, app);
const tool = (name, ...args) => node(join(root, "node_modules/.bin", name), ...args);
const write = (name, text) => writeFileSync(join(app, name), text);
const IMPORTS = `import { Redis } from "ioredis"; import { LockHeldError, Locks } from "redfence"; import check from "./check.cjs";`;

after(() => rmSync(app, { recursive: true }));
before(async () => {
  await server.call("ACL", "SETUSER", "tools", "on", ">secret", "+@lock", "~tools:*");
  cpSync(join(root, "test/app"), app, { recursive: true });
  write("package.json", "{}");
  const tarball = await run("npm", ["pack", "--silent", "--ignore-scripts", root], app); // other tests are reading dist
  await run("npm", ["install", "--offline", "--legacy-peer-deps", "--no-audit", `./${tarball}`], app);
  mkdirSync(join(app, "node_modules/@types"));
  for (const [from, to = from] of [[driver, "ioredis"], ["vitest"], ["@types/node"]]) {
    symlinkSync(join(root, "node_modules", from), join(app, "node_modules", to));
  }
});

test("import and require give the same classes", () => node("-e", `
  import("redfence").then((all) => Object.entries(require("redfence")).forEach(([name, value]) => assert.strictEqual(all[name], value)))`));

test("Jest", async () => {
  write("jest.test.js", `test("lock", () => require("./check.cjs")(require("ioredis"), require("redfence")), 60_000);`);
  await tool("jest", "--cacheDirectory", join(app, "cache"), "jest.test.js");
});

test("Vitest", async () => {
  write("vi.test.js", `${IMPORTS} import { test } from "vitest"; test("lock", () => check(Redis, { LockHeldError, Locks }), 60_000);`);
  await tool("vitest", "run", "vi.test.js");
});

test("minified bundles", async () => {
  const stdin = { contents: `${IMPORTS} check(Redis, { LockHeldError, Locks }).then(console.log);`, resolveDir: app };
  const banner = { js: `import { createRequire } from "node:module"; const require = createRequire(import.meta.url);` }; // for ioredis
  for (const options of [{ format: "cjs" }, { format: "esm", banner }, { format: "esm", external: ["ioredis"] }]) {
    const outfile = join(app, options.format === "cjs" ? "bundle.cjs" : "bundle.mjs");
    await build({ stdin, outfile, bundle: true, minify: true, platform: "node", ...options });
    assert.equal(await node(outfile), "ok");
  }
});

test("TypeScript: the released API stays, and await using releases", async () => {
  await tool("tsc", ..."--strict --skipLibCheck --target es2022 --lib es2022 --module nodenext --types node released.mts using.mts".split(" "));
  await node("released.mjs");
  assert.equal(await node("using.mjs"), "true true\nfalse");
});
