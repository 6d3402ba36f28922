// The errors of this package, and the errors of ioredis that call for a retry.

/** The base of the errors of this package. */
export class LockError extends Error {
  override name = this.constructor.name;
}

/** Another client still held the lock at the end of the wait. */
export class LockHeldError extends LockError {}

/** No node replied in time. The cause is the driver's last error, if there was one. */
export class UnavailableError extends LockError {}

/** The lock was lost, or may have been. The work may have overlapped with another holder's. */
export class LockLostError extends LockError {}

/** A fence rejected the token, or the row doesn't exist. Nothing was read or written. */
export class OldTokenError extends LockError {}

const TRANSIENT_REPLY =
  /^(CLUSTERDOWN|TRYAGAIN|LOADING|MASTERDOWN|MOVED|WAITLOST|UNBLOCKED force|ERR (outcome unknown|lease ended before|max number of clients))/;

/** Reports whether a retry may succeed, on the same node or another. */
export function transient(error: unknown): boolean {
  return error instanceof Error && error.name === "ReplyError" ? TRANSIENT_REPLY.test(error.message) : !(error instanceof LockError);
}
