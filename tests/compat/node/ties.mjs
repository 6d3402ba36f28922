const refuse = () => new Promise((resolve) => setTimeout(resolve, 1, 0));
const refuser = { evalsha: refuse, acquireLock: refuse, extendLock: refuse, releaseLock: refuse, quit: refuse };

// withoutTies adds an entry that always refuses to a list of even length.
export const withoutTies = (clients) => (clients.length % 2 ? clients : [...clients, refuser]);
