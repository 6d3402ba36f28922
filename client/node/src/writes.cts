// The commands that the work has sent on the application's client without awaiting them. A release must not overtake them.

import type { Cluster, Command, Redis } from "ioredis";
import { heads, isRetrying, type Queue, queues, replyTo } from "./internals.cjs";
import { settles } from "./time.cjs";

/** Milliseconds for which a release waits for them, beyond the timeout of a blocking command ahead of them. */
const WAIT_MAX = 3_000;
/** How many reads at the end of a queue are passed over in the search for a write. */
const READS_MAX = 256;
/** How many pending commands add a millisecond between two checks. */
const CHECK_RATE = 1_000;
/** The common reads. ioredis has the flags in another module, which this package can't load. */
const READ = /^([hm]?get|hmget|hgetall|h?exists|p?ttl|type|ping|client|info|time|[hl]len|[sz]card|[lz]range|smembers|sismember|zscore|[hsz]?scan)$/i;

const blocks = ({ name }: Command): boolean => /^b[lrz]m?(pop|move)/i.test(name);
export const isBlocked = (redis: Redis | Cluster): boolean => heads(redis).some(blocks);
/** The releases that wait, each with its commands. */
const waiting = new WeakMap<Redis | Cluster, Map<Command[], () => void>>();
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
  const seconds = Math.max(0, ...first.filter(blocks).map(({ name, args }) => Number(args.at(/mpop/i.test(name) ? 0 : -1)) || 0));
  const releases = waiting.get(redis) ?? watch(redis);
  const ended = new Promise<void>((end) => releases.set(commands, end));
  return settles(ended, timeout ?? WAIT_MAX + Math.min(seconds * 1_000, ttl)).then((inTime) => {
    releases.delete(commands);
    if (!inTime && timeout === undefined) for (const head of first) stuck.add(head);
  });
}

/** Reads the queues while releases wait. ioredis has no event for the end of a command. */
function watch(redis: Redis | Cluster): Map<Command[], () => void> {
  const releases = new Map<Command[], () => void>();
  const check = (): void => {
    const [pending, retrying] = [new Set<Command | undefined>(), isRetrying(redis)];
    for (const at of queues(redis)) for (let i = 0; at(i); i++) pending.add(at(i));
    for (const [commands, end] of releases) if (commands.every((one) => replyTo(one) !== undefined || !(retrying || pending.has(one)))) end();
    if (releases.size > 0) setTimeout(check, 1 + pending.size / CHECK_RATE).unref();
    else waiting.delete(redis);
  };
  waiting.set(redis, releases);
  setTimeout(check).unref();
  return releases;
}
