// The clock, timers and signals. All times are in milliseconds.

/** Timers stop while the host is suspended, so none runs longer than this without reading the clock. */
export const DELAY_MAX = 1_000;
/** A smaller change of the wall clock's lead is ignored until it has added up. */
const JUMP_MIN = 20;
export const RETRY_PAUSE = 100;
/** For a connection or a reply, unless the client allows more. It outlasts a name server's timeout of 5 s. */
export const TIMEOUT = 7_000;
/** The failover delay is the silence after which another connection is tried: a part of the TTL or of the caller's time, within bounds. */
export const [FAILOVER_DELAY_PART, FAILOVER_DELAY_MIN, FAILOVER_DELAY_MAX] = [0.1, 200, 1_000];

const os = process.getBuiltinModule("node:os"); // an ESM bundle has no require
const uptime = (): number => os.uptime() * 1000;
const uptimeAtOrigin = uptime() - performance.now();
let wallLead = Date.now() - performance.now();
let suspended = 0;

/**
 * Adds the host's suspends to performance.now, which can stop during them. The uptime counts them and ignores steps of the wall clock.
 * It is slow to read, so that happens only when the wall clock has jumped.
 */
export function now(): number {
  const awake = performance.now();
  const lead = Date.now() - awake;
  if (Math.abs(lead - wallLead) > JUMP_MIN) {
    suspended = Math.max(suspended, uptime() - uptimeAtOrigin - awake);
    wallLead = lead;
  }
  return awake + suspended;
}

/** Returns the argument of WAIT for a deadline: at least 1 ms, and at most a year. */
export const waitTime = (deadline: number): number => Math.ceil(Math.min(Math.max(deadline - now(), 1), 365 * 86_400_000));

/**
 * Waits until the promise has settled, the time has passed, or the signal is aborted. Reports whether the promise has settled.
 * Don't call it in a loop: a pending promise keeps the memory of each call.
 */
export function settles(promise: Promise<unknown> | undefined, ms: number, signal?: AbortSignal, { ref = true } = {}): Promise<boolean> {
  return new Promise((resolve) => {
    const deadline = now() + ms;
    let timer: NodeJS.Timeout | undefined;
    const end = (settled: boolean): void => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", giveUp);
      resolve(settled);
    };
    const giveUp = (): void => end(false);
    const arm = (): void => {
      const left = Math.max(deadline - now(), 0);
      timer = left > DELAY_MAX ? setTimeout(arm, DELAY_MAX) : setTimeout(giveUp, left);
      if (!ref) timer.unref();
    };
    if (signal?.aborted) return giveUp();
    signal?.addEventListener("abort", giveUp);
    arm();
    promise?.then(() => end(true), () => end(true));
  });
}

/** Waits for at most a failover delay, or ms. It counts the time in steps, since the start of a program may block the event loop. */
export async function briefly(promise: Promise<unknown>, ms = FAILOVER_DELAY_MAX): Promise<void> {
  for (let left = ms; left > 0 && !(await settles(promise, RETRY_PAUSE)); ) left -= RETRY_PAUSE;
}

/** Waits until the time has passed or the signal is aborted. Without ref, the process may exit meanwhile. */
export async function sleep(ms: number, signal?: AbortSignal, { ref = true } = {}): Promise<void> {
  await settles(undefined, ms, signal, { ref });
}

const listeners = new WeakMap<AbortSignal, Set<() => void>>();

function notify(this: AbortSignal): void {
  listeners.get(this)?.forEach((listener) => listener());
}

/** Calls listener once the signal is aborted, and returns its remover. All share one event listener, since Node warns of more than ten. */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal?.aborted) listener();
  if (!signal || signal.aborted) return () => {};
  const all = listeners.get(signal) ?? new Set();
  listeners.set(signal, all.add(listener));
  signal.addEventListener("abort", notify);
  return () => {
    if (all.delete(listener) && all.size === 0) signal.removeEventListener("abort", notify);
  };
}
