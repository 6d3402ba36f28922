// The application's commands that have no reply yet. ioredis has no event for the end of a command, so its queues are read.

import type { Cluster, Command, Redis } from "ioredis";
import { heads, isRetrying, queues, replyTo, sockets } from "./internals.cjs";
import { RETRY_PAUSE, settles } from "./time.cjs";

export const blocks = ({ name }: Command): boolean => /^b[lrz]m?(pop|move)/i.test(name);
/** Returns the timeout of a blocking command in seconds, where 0 is none. */
export const blockTime = ({ name, args }: Command): number => Number(args.at(/mpop/i.test(name) ? 0 : -1)) || 0;

export function pending(redis: Redis | Cluster): Command[] {
  const all: Command[] = [];
  for (const at of queues(redis)) for (let i = 0; at(i); i++) all.push(at(i)!);
  return all;
}

interface Watcher {
  waits: Map<Command[], () => void>;
  stop(): void;
}

const watchers = new WeakMap<Redis | Cluster, Watcher>();

/** Reports whether the commands have ended within so many milliseconds. */
export async function ended(redis: Redis | Cluster, commands: Command[], limit: number, options?: { ref: boolean }): Promise<boolean> {
  const watcher = watchers.get(redis) ?? watch(redis);
  watchers.set(redis, watcher);
  const inTime = await settles(new Promise<void>((end) => watcher.waits.set(commands, end)), limit, undefined, options);
  watcher.waits.delete(commands);
  if (watcher.waits.size === 0 && watchers.delete(redis)) watcher.stop();
  return inTime;
}

/** A success shows when a socket has data. A failure takes a search of the queues, which may be long. */
function watch(redis: Redis | Cluster): Watcher {
  const [waits, streams] = [new Map<Command[], () => void>(), sockets(redis)];
  const check = (search: boolean): void => {
    const open = search && !isRetrying(redis) ? new Set(pending(redis)) : undefined;
    for (const [commands, end] of waits) if (commands.every((one) => replyTo(one) !== undefined || open?.has(one) === false)) end();
  };
  const [onData, timer] = [(): void => check(heads(redis).length === 0), setInterval(check, RETRY_PAUSE / 10, true).unref()];
  for (const stream of streams) stream.on("data", onData);
  return { waits, stop: () => (clearInterval(timer), streams.forEach((stream) => stream.off("data", onData))) };
}
