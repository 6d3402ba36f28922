// The names, members and signatures of the previous release. This file must compile.
import type { Cluster, Redis } from "ioredis";
import * as redfence from "redfence";

type Grant = { readonly name: string; readonly token: number; readonly signal: AbortSignal; readonly held: boolean; readonly check: () => void };
type LockOptions = { ttl?: number; note?: string };
type RunOptions = { wait?: number; signal?: AbortSignal; keep?: boolean };
type RowOptions = { keyColumn?: string; tokenColumn?: string };
type Queryable = { query: (statement: string, values: unknown[]) => Promise<{ rows: unknown[] }> };
type Lock = { name: string; run: <T>(work: (grant: Grant) => T | Promise<T>, options?: RunOptions) => Promise<T> };

// Calls, since TypeScript lets a method with narrower parameters pass an assignment.
export function locks(client: Redis | Cluster, name: string, permits: number, options?: LockOptions): Lock[] {
  const locks: redfence.Locks = new redfence.Locks(client);
  const plain: redfence.Lock[] = [locks.mutex(name), locks.rwlock(name).read, locks.semaphore(name, permits)];
  return [...plain, locks.mutex(name, options), locks.rwlock(name, options).write, locks.semaphore(name, permits, options)];
}

export function run<T>(lock: redfence.Lock, work: (grant: Grant) => T | Promise<T>, options?: RunOptions): Promise<T>[] {
  return [lock.run(work), lock.run<T>(work, options), lock.run((grant: redfence.Grant) => work(grant))];
}

export function row(db: Queryable, table: string, key: unknown, token: number, values: Record<string, unknown>, options?: RowOptions): void {
  const row: redfence.Row = options ? new redfence.Row(db, table, key, token, options) : new redfence.Row(db, table, key, token);
  row satisfies { db: Queryable; table: string; key: unknown; token: number; options: RowOptions };
  row.read().then((columns) => columns satisfies Record<string, unknown>);
  row.read<{ a: 1 }>(table, table) satisfies Promise<{ a: 1 }>;
  row.write(values) satisfies Promise<void>;
}

type Inputs = [redfence.LockOptions, redfence.RunOptions, redfence.RowOptions, redfence.Queryable];
type Members<T> = { [I in keyof T]: Required<T[I]> };
export const members = (inputs: Members<Inputs>): Members<[LockOptions, RunOptions, RowOptions, Queryable]> => inputs;

for (const name of ["LockError", "LockHeldError", "LockLostError", "OldTokenError", "UnavailableError"] as const) {
  const error: Error = new redfence[name]("message", { cause: 1 });
  if (!(error instanceof redfence.LockError) || error.name !== name) throw new Error(`${name} has changed`);
}

export const mock = (grant: Grant): redfence.Grant => grant;

// Since fadba25e.
type GrantWithTokens = Grant & { readonly tokens: Readonly<Record<string, number>> };
type AcquiredGrant = GrantWithTokens & { readonly release: () => Promise<void>; [Symbol.asyncDispose]: () => Promise<void> };
type AcquireOptions = { wait?: number; signal?: AbortSignal };
type MultiOptions = { ttl?: number; atMost?: number };

export function multi(locks: redfence.Locks, names: readonly string[], ttl: number, atMost: number, options?: MultiOptions): Lock[] {
  return [locks.multi(names), locks.multi(names, options), locks.multi(names, { ttl, atMost })];
}

export function limited(locks: redfence.Locks, name: string, atMost: number): Lock[] {
  return [locks.mutex(name, { atMost }), locks.rwlock(name, { atMost }).read, locks.semaphore(name, 2, { atMost })];
}

export function acquire(lock: redfence.Lock, options?: AcquireOptions): Promise<AcquiredGrant>[] {
  lock.locked() satisfies Promise<boolean>;
  lock.run((grant) => grant satisfies GrantWithTokens);
  return [lock.acquire(), lock.acquire(options)];
}

export const addedMembers = (inputs: Members<[redfence.LockOptions, redfence.AcquireOptions]>): Members<[MultiOptions, AcquireOptions]> => inputs;
export const mocks = (grants: [GrantWithTokens, AcquiredGrant]): [redfence.GrantWithTokens, redfence.AcquiredGrant] => grants;

const tooLong: Error = new redfence.HeldTooLongError("message", { cause: 1 });
if (!(tooLong instanceof redfence.LockLostError) || tooLong.name !== "HeldTooLongError") throw new Error("HeldTooLongError has changed");

// Since 584f7691.
type LocksOptions = { db?: number; flushTimeout?: number };

export function scoped(client: Redis | Cluster, db: number, flushTimeout: number, options?: LocksOptions): redfence.Locks[] {
  return [new redfence.Locks(client, options), new redfence.Locks(client, { db, flushTimeout })];
}

export const locksMembers = (inputs: Members<[redfence.LocksOptions]>): Members<[LocksOptions]> => inputs;
