// The private members of ioredis that this package uses.

import type { Cluster, Command, Redis, RedisOptions } from "ioredis";

interface Queue {
  toArray(): { command: Command }[];
  peekAt(index: number): { command: Command } | undefined;
}

interface Internals extends Partial<Pick<Redis, "condition" | "stream">> {
  manuallyClosing?: boolean;
  prevCondition?: Redis["condition"];
  connector: { sentinelIterator?: { sentinels: RedisOptions[] } };
  connectionPool: { constructor: new (options: RedisOptions) => { findOrCreate(node: RedisOptions): Redis } };
  commandQueue?: Queue;
  prevCommandQueue?: Queue | null;
  offlineQueue?: Queue;
  _autoPipelines: Map<string, { _queue: Command[] }>;
  resolveStartupNodeHostnames(): Promise<RedisOptions[]>;
}

export const internals = (redis: Redis | Cluster): Internals => redis as unknown as Internals;

/** Calls listener at the end of a pending command. A handler on its promise would hide the application's unhandled rejection. */
export function onSettled(command: Command, listener: (error?: Error) => void): void {
  const { resolve, reject } = command;
  command.resolve = (reply: unknown) => (listener(), resolve.call(command, reply));
  command.reject = (error) => (listener(error), reject.call(command, error));
}
