// Locks with fencing tokens on a Redfence cluster, for ioredis.
// The package is CommonJS only: Jest loads that, and import and require get the same classes.
// It requires no other module, not even one of Node, since an ESM bundle has no require.

export { HeldTooLongError, LockError, LockHeldError, LockLostError, OldTokenError, UnavailableError } from "./errors.cjs";
export { type Queryable, Row, type RowOptions } from "./fence.cjs";
export type { AcquiredGrant, Grant, GrantWithTokens } from "./grant.cjs";
export { type AcquireOptions, type Lock, type LockOptions, Locks, type RunOptions } from "./locks.cjs";
export type { LocksOptions } from "./scope.cjs";
