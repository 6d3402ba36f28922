const resolveAfter = (ms, value) => new Promise((resolve) => setTimeout(resolve, ms, value));
const refuse = () => resolveAfter(1, 0);
const refuser = { evalsha: refuse, acquireLock: refuse, extendLock: refuse, releaseLock: refuse, quit: refuse };

// withoutTies adds an entry that always refuses to a list of even length.
export const withoutTies = (clients) => (clients.length % 2 ? clients : [...clients, refuser]);

// releasingVotes makes acquire and using release the votes of a failed attempt before they retry.
export function releasingVotes(redlock) {
  const attempt = redlock.acquire.bind(redlock);
  redlock.acquire = async (names, lease, settings) => {
    const { retryCount, retryDelay, retryJitter } = { ...redlock.settings, ...settings };
    for (let left = retryCount; ; left--) {
      try {
        return await attempt(names, lease, { ...settings, retryCount: 0 });
      } catch (error) {
        if (left === 0 || error.name !== "ExecutionError") throw error;
      }
      await resolveAfter(Math.max(0, retryDelay + (2 * Math.random() - 1) * retryJitter));
    }
  };
  return redlock;
}
