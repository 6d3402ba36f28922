// What an application must see under each tool.
module.exports = async (Redis, { LockHeldError, Locks }) => {
  const client = new Redis(`redis://tools:secret@${process.env.REDFENCE_ADDR}`);
  try {
    const lock = new Locks(client).mutex(`tools:${process.pid}`);
    const grant = await lock.acquire();
    const held = await lock.acquire({ wait: 50 }).catch((error) => error);
    await grant[Symbol.asyncDispose]();
    const refused = await new Locks(client).mutex("forbidden").acquire({ wait: 0 }).catch((error) => error);
    const seen = `${held instanceof LockHeldError} ${held.name} ${await lock.locked()} ${refused.message}`;
    if (!seen.startsWith("true LockHeldError false NOPERM")) throw new Error(seen);
    return "ok";
  } finally {
    client.disconnect();
  }
};
