import Redis from "ioredis";
import Redlock from "redlock";

const client = new Redis("redis://127.0.0.1:6379");
const redlock = new Redlock([client]);

const lock = await redlock.acquire(["report"], 30_000);
try {
  const script = "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])";
  const token = await client.eval(script, 1, "report", lock.value); // eval applies keyPrefix
  if (token === null) throw new Error("the lock is already lost");
  console.log("locked", token);
} finally {
  await lock.release();
}
await redlock.quit();
