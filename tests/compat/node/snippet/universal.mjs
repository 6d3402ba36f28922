import { createClient } from "redis";
import { createLock, NodeRedisAdapter } from "redlock-universal";

const client = await createClient({ url: "redis://127.0.0.1:6379" }).connect();
const lock = createLock({ adapter: new NodeRedisAdapter(client), key: "report", ttl: 8_000 });

const handle = await lock.acquire();
try {
  const script = "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])";
  const token = await client.eval(script, { keys: [handle.key], arguments: [handle.value] });
  if (token === null) throw new Error("the lock is already lost");
  console.log("locked", token);
} finally {
  await lock.release(handle);
}
await client.close();
