// Timers on the monotonic clock. All times are in milliseconds.

/** The longest delay that setTimeout supports. */
export const DELAY_MAX = 2 ** 31 - 1;

export const now = (): number => performance.now();

/** Waits until the promise has settled, the time has passed, or the signal is aborted. Reports whether the promise has settled. */
export function settles(promise: Promise<unknown> | undefined, ms: number, signal?: AbortSignal): Promise<boolean> {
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
    };
    if (signal?.aborted) return giveUp();
    signal?.addEventListener("abort", giveUp);
    arm();
    promise?.then(() => end(true), () => end(true));
  });
}

/** Waits until the time has passed or the signal is aborted. */
export async function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  await settles(undefined, ms, signal);
}
