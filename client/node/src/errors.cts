// The errors of this package, and the errors of ioredis that call for a retry.

/** The base of the errors of this package. */
export class LockError extends Error {
  override name = "LockError"; // a minifier renames the class
}

/** Another client still held the lock at the end of the wait. */
export class LockHeldError extends LockError {
  override name = "LockHeldError";
}

/** No node replied in time. The cause is the driver's last error, if there was one. */
export class UnavailableError extends LockError {
  override name = "UnavailableError";
}

/** The lock was lost, or may have been. The work may have overlapped with another holder's. */
export class LockLostError extends LockError {
  override name = "LockLostError";
}

/** The lock was held for longer than its atMost, so its renewal has stopped. */
export class HeldTooLongError extends LockLostError {
  override name = "HeldTooLongError";
}

/** A fence rejected the token, or the row doesn't exist. Nothing was read or written. */
export class OldTokenError extends LockError {
  override name = "OldTokenError";
}

const NODE_FAULT = /^(CLUSTERDOWN|LOADING|MASTERDOWN|MOVED|WAITLOST|UNBLOCKED force|ERR (outcome unknown|max number of clients))/;

/** Returns the text of a node's error reply, or "". The class of the error can't tell, since a minifier renames it. */
export function replyOf(error: unknown): string {
  const { command, message = "" } = Object(error) as { command?: unknown; message?: string };
  return command && /^[A-Z]+( |$)/.test(message) ? message : "";
}

/** Reports whether a reply calls for another node. */
export const nodeFault = (error: unknown): boolean => NODE_FAULT.test(replyOf(error));

/** Reports whether a connection failed because there are too many. */
export const tooMany = (error: unknown): boolean => /max number of clients|E[MN]FILE/.test(String(error));

/** Reports whether a new connection is over a limit or can't log in, while open ones may still work. */
export const refused = (error: Error): boolean => tooMany(error) || /^(NOAUTH|WRONGPASS)/.test(error.message);

/** Reports whether a retry may succeed, on the same node or another. */
export function transient(error: unknown): boolean {
  const reply = replyOf(error);
  return reply ? nodeFault(error) || /^(TRYAGAIN|ERR lease ended before)/.test(reply) : !(error instanceof LockError);
}

/** Throws an error again, unless it is a node's permanent refusal of the command. */
export function unlessDenied(error: unknown): void {
  if (!replyOf(error) || transient(error)) throw error;
}
