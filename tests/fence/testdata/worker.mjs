// Follows the JavaScript code of docs/fencing.md. worker_test.go describes the protocol.
import { createInterface } from "node:readline";

const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

async function step(name) {
  console.log(name);
  await lines.next();
}

redis.on("error", () => {}); // a killed node; ioredis reconnects
for (let line; !(line = await lines.next()).done; ) {
  lease = Number(line.value);
  console.log(await deposit(1, 10).then((ok) => (ok ? "accepted" : "rejected"), (e) => `error ${e}`));
}
process.exit();
