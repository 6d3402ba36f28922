// The commands that the work has sent on the application's client without awaiting them. A release must not overtake them.

import type { Cluster, Command, Redis } from "ioredis";
import { internals, onSettled } from "./internals.cjs";
import { settles } from "./time.cjs";

/** Milliseconds for which a release waits for them, beyond the timeout of a blocking command ahead of them. */
const WAIT_MAX = 3_000;
/** How many reads at the end of a queue are passed over in the search for a write. */
const READS_MAX = 256;
/** The common reads. ioredis has the flags in another module, which this package can't load. */
const READ = /^([hm]?get|hmget|hgetall|h?exists|p?ttl|type|ping|info|time|[hl]len|[sz]card|[lz]range|smembers|sismember|zscore|[hsz]?scan)$/i;

const blocks = ({ name }: Command): boolean => /^b[lrz]m?(pop|move)/i.test(name);
const withNodes = (redis: Redis | Cluster): (Redis | Cluster)[] => ("nodes" in redis ? [redis, ...redis.nodes()] : [redis]);
const ends = new WeakMap<Command, Promise<unknown>>();
/** The first commands of queues that a release has waited for in vain. Later releases don't wait behind them again. */
const stuck = new WeakSet<Command>();

/** Returns the last command of each of the client's queues, apart from reads and blocking ones. Replies come in order. */
export function lastPending(redis: Redis | Cluster): Command[] {
  return withNodes(redis).map(internals).flatMap(({ commandQueue, prevCommandQueue, offlineQueue, _autoPipelines }) => [
    ...[commandQueue, prevCommandQueue, offlineQueue].map((queue) => last((i) => queue?.peekAt(i)?.command)),
    ...[..._autoPipelines.values()].map(({ _queue }) => last((i) => _queue.at(i))),
  ].flat());
}

function last(at: (index: number) => Command | undefined): Command[] {
  for (let i = -1; ; i--) {
    const command = at(i);
    if (!command || i < -READS_MAX || !(blocks(command) || READ.test(command.name))) return command ? [command] : [];
  }
}

/** Waits for the commands since an earlier result of lastPending, if there are any. limit bounds the time for a blocking command. */
export function flushed(redis: Redis | Cluster, earlier: Command[], limit: number): Promise<unknown> | undefined {
  const commands = lastPending(redis).filter((command) => !earlier.includes(command));
  const heads = withNodes(redis).map(internals).flatMap((node) => (node.commandQueue?.peekAt(0) ?? node.offlineQueue?.peekAt(0))?.command ?? []);
  if (commands.length === 0 || heads.some((head) => stuck.has(head))) return undefined;
  for (const command of commands) if (!ends.has(command)) ends.set(command, new Promise((end) => onSettled(command, end)));
  const seconds = Math.max(0, ...heads.filter(blocks).map(({ name, args }) => Number(args.at(/mpop/i.test(name) ? 0 : -1)) || 0));
  const all = Promise.all(commands.map((command) => ends.get(command)!));
  return settles(all, WAIT_MAX + Math.min(seconds * 1_000, limit)).then((inTime) => inTime || heads.forEach((head) => stuck.add(head)));
}
