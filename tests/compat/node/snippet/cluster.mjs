import Redis from "ioredis";
import Redlock from "redlock";

const client = new Redis.Cluster(["redis://node1:6379", "redis://node2:6379", "redis://node3:6379"], {
  redisOptions: { socketTimeout: 10_000 }, // by default it waits for a silent machine until TCP gives up
});
const redlock = new Redlock([client]);

const lock = await redlock.acquire(["report"], 8_000);
try {
  // Unlike client.call, EVAL applies the client's keyPrefix.
  const script = "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])";
  const token = await client.eval(script, 1, "report", lock.value);
  if (token === null) throw new Error("the lock is already lost");
  console.log("locked", token);
} finally {
  await lock.release();
}
await redlock.quit();
