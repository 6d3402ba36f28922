import { Redis } from "ioredis";
import { Locks } from "redfence";

const client = new Redis(`redis://${process.env.REDFENCE_ADDR}`);
const lock = new Locks(client).mutex("using", { atMost: 60_000 });
{
  await using grant = await lock.acquire();
  console.log(`${grant.held} ${await lock.locked()}`);
}
console.log(`${await lock.locked()}`);
client.disconnect();
