// The commands that the work has sent on the application's client without awaiting them. A release must not overtake them.

import type { Cluster, Command, Redis } from "ioredis";
import { heads, type Queue, queues } from "./internals.cjs";
import { blocks, blockTime, ended } from "./pending.cjs";

/** Milliseconds for which a release waits for them, beyond the timeout of a blocking command ahead of them. */
const WAIT_MAX = 3_000;
/** How many reads at the end of a queue are passed over in the search for a write. */
const READS_MAX = 256;
/** The common reads. ioredis has the flags in another module, which this package can't load. */
const READ = /^([hm]?get|hmget|hgetall|h?exists|p?ttl|type|ping|client|info|time|[hl]len|[sz]card|[lz]range|smembers|sismember|zscore|[hsz]?scan)$/i;

/** The first commands of queues that a release has waited for in vain. Later releases don't wait behind them again. */
const stuck = new WeakSet<Command>();

/** Returns the last command of each of the client's queues, apart from reads and blocking ones. Replies come in order. */
export function lastPending(redis: Redis | Cluster): Command[] {
  return queues(redis).flatMap(last);
}

function last(at: Queue): Command[] {
  for (let i = -1; ; i--) {
    const command = at(i);
    if (!command || i < -READS_MAX || !(blocks(command) || READ.test(command.name))) return command ? [command] : [];
  }
}

/** Waits for the commands since an earlier result of lastPending, if there are any. ttl bounds the default time for a blocking command. */
export function flushed(redis: Redis | Cluster, earlier: Command[], ttl: number, timeout?: number): Promise<unknown> | undefined {
  const [commands, first] = [lastPending(redis).filter((command) => !earlier.includes(command)), heads(redis)];
  if (timeout === 0 || commands.length === 0 || first.some((head) => stuck.has(head))) return undefined;
  const seconds = Math.max(0, ...first.filter(blocks).map(blockTime));
  return ended(redis, commands, timeout ?? WAIT_MAX + Math.min(seconds * 1_000, ttl)).then((inTime) => {
    if (!inTime && timeout === undefined) for (const head of first) stuck.add(head);
  });
}
