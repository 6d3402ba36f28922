// The private members of ioredis. They are only read, and a missing one gives a safe default or an error that names it.

import type { Cluster, Command, Redis, RedisOptions } from "ioredis";
import { LockError } from "./errors.cjs";

type Either = Redis | Cluster;

/** Returns the command at an index. A negative one counts from the end. */
export type Queue = (index: number) => Command | undefined;

interface Deque {
  peekAt?(index: number): { command: Command } | undefined;
}

interface Internals extends Partial<Pick<Redis, "condition" | "stream" | "status">> {
  manuallyClosing?: boolean;
  prevCondition?: Redis["condition"];
  connector?: { sentinelIterator?: { sentinels: RedisOptions[] } };
  /** iovalkey returns a record. */
  connectionPool?: { constructor: new (options: RedisOptions) => { findOrCreate?(node: RedisOptions): Redis & { redis?: Redis } } };
  commandQueue?: Deque;
  prevCommandQueue?: Deque | null;
  offlineQueue?: Deque;
  delayQueue?: { timeouts?: object };
  _autoPipelines?: Map<string, { _queue?: Command[] }>;
  resolveStartupNodeHostnames?(): Promise<RedisOptions[]>;
}

const internals = (redis: Either): Internals => redis as unknown as Internals;
const withNodes = (redis: Either): Internals[] => ("nodes" in redis ? [redis, ...redis.nodes()] : [redis]).map(internals);

function missing(member: string): never {
  throw new LockError(`this driver is not supported: its Cluster has no ${member} like that of ioredis 5 and 6`);
}

export const socket = (redis: Either | undefined): Redis["stream"] | undefined => redis && internals(redis).stream;
/** Omits those of a handshake, where a listener for data could start the flow before ioredis reads it. */
export const sockets = (redis: Either): Redis["stream"][] => withNodes(redis).flatMap((node) => (node.status === "ready" && node.stream) || []);
export const isClosing = (redis: Either): boolean => internals(redis).manuallyClosing ?? false;
export const knownSentinels = (redis: Redis): RedisOptions[] | undefined => internals(redis).connector?.sentinelIterator?.sentinels;

/** Returns the database of the last SELECT that was sent, which may have failed. ioredis 5 sets it aside while it reconnects. */
export const sentDatabase = (redis: Either): number | undefined => (internals(redis).prevCondition ?? internals(redis).condition)?.select;

/** Reports whether a SELECT in any letter case causes an event, as it does in the versions that have this member. */
export const reportsEverySelect = (redis: Either): boolean => "staleWatch" in redis;

/** Returns the reply of a command that has succeeded. A handler on any other would hide the application's unhandled rejection. */
export const replyTo = (command: Command | undefined): Promise<unknown> | undefined =>
  (command as { isResolved?: boolean } | undefined)?.isResolved ? command?.promise : undefined;

export const startupNodes = (cluster: Cluster): Promise<RedisOptions[]> =>
  internals(cluster).resolveStartupNodeHostnames?.() ?? missing("resolveStartupNodeHostnames");

/** Returns a closed client for one node. A Cluster has none while it is lazy or failing, and an import might find another ioredis. */
export function nodeClient(cluster: Cluster): Redis {
  const Pool = internals(cluster).connectionPool?.constructor;
  const found = Pool && new Pool({ ...cluster.options.redisOptions, lazyConnect: true }).findOrCreate?.({});
  const node = found?.redis ?? found;
  return node?.options ? node : missing("connectionPool");
}

/** Returns the queues of the commands that have no reply yet. */
export function queues(redis: Either): Queue[] {
  return withNodes(redis).flatMap(({ commandQueue, prevCommandQueue, offlineQueue, _autoPipelines }) => [
    ...[commandQueue, prevCommandQueue, offlineQueue].map((queue): Queue => (i) => queue?.peekAt?.(i)?.command),
    ...[...(_autoPipelines?.values() ?? [])].map(({ _queue }): Queue => (i) => _queue?.at(i)),
  ]);
}

/** Returns the command that each connection waits for. */
export const heads = (redis: Either): Command[] =>
  withNodes(redis).flatMap((node) => (node.commandQueue?.peekAt?.(0) ?? node.offlineQueue?.peekAt?.(0))?.command ?? []);

/** Reports whether a Cluster may have commands outside its queues, to send them again. */
export const isRetrying = (redis: Either): boolean =>
  "nodes" in redis && (/connect/.test(redis.status) || Object.values(internals(redis).delayQueue?.timeouts ?? {}).some(Boolean));
