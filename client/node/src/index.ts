// Locks with fencing tokens on a Redfence cluster, for ioredis.

export { LockError, LockHeldError, LockLostError, OldTokenError, UnavailableError } from "./errors.js";
export { type Queryable, Row, type RowOptions } from "./fence.js";
export type { Grant } from "./grant.js";
export { type Lock, type LockOptions, Locks, type RunOptions } from "./locks.js";
