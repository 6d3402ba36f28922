// Chooses the cluster of a client whose addresses may lead to several, by the rule of the server's package onecluster.
// Two clients that use different clusters can hold the same lock.

import { type Connection, fields } from "./connection.cjs";
import { briefly } from "./time.cjs";

/** Milliseconds after which a survey without a result fails. The next one dials the silent addresses again. */
const ANSWER_TIMEOUT = 2_000;

export interface Answer {
  address: string;
  /** "" while the node has none. */
  cluster: string;
  /** host:port of the other members, if the node has a leader. */
  members: string[];
}

/** A node isn't known to be of the client's cluster. It is no LockError, so the search goes on. */
export class ClusterError extends Error {}

/** Returns what a reply to HELLO says about the node's cluster, unless the server reports none. */
export function answerOf(address: string, hello: unknown): Answer | undefined {
  const { redfence_cluster: cluster, redfence_addresses: addresses } = fields(hello);
  const members = typeof addresses === "string" ? addresses.replace(/[[\]]/g, "").split(" ") : [];
  return typeof cluster === "string" ? { address, cluster, members } : undefined;
}

/** Returns the cluster that more than half of the addresses lead to or are members of. resolved has ip:port for each host:port. */
export function choose(answers: Answer[], resolved: Map<string, string[]>): string | undefined {
  const aliases = (address: string): string[] => [address, ...(resolved.get(address) ?? [])];
  const votes = answers.map(({ address, cluster }) => {
    if (cluster) return cluster;
    const claims = answers.filter(({ members }) => members.flatMap(aliases).some((member) => aliases(address).includes(member)));
    return claims.every((claim) => claim.cluster === claims[0]?.cluster) ? claims[0]?.cluster : undefined;
  });
  return votes.find((cluster) => cluster && 2 * votes.filter((vote) => vote === cluster).length > votes.length);
}

/** Returns ip:port for each IP address of host:port. */
async function resolve(address: string): Promise<string[]> {
  const colon = address.lastIndexOf(":");
  const dns = process.getBuiltinModule("node:dns"); // an ESM bundle has no require
  const found = await dns.promises.lookup(address.slice(0, colon), { all: true }).catch(() => []);
  return found.map((ip) => ip.address + address.slice(colon));
}

/** Waits until choose has a result for the listed addresses, or no answer can come any more. */
async function survey(listed: Connection[]): Promise<string | ClusterError> {
  const resolved = new Map<string, string[]>();
  const answers = (): Answer[] =>
    listed.map(({ node, transport }) => transport.answer ?? { address: `${node.host}:${node.port}`, cluster: "", members: [] });
  await briefly(new Promise<unknown>((decided) => {
    const add = async (address: string): Promise<void> => {
      if (resolved.has(address)) return;
      resolved.set(address, []);
      resolved.set(address, await resolve(address));
      if (choose(answers(), resolved)) decided(null);
    };
    void Promise.allSettled(listed.map(async ({ ready, transport }) => {
      await ready;
      const members = transport.answer?.members ?? [];
      // ioredis resolves the names of a Cluster client's list, so the members' names need a lookup too.
      if (choose(answers(), resolved)) decided(null);
      else if (members.length > 0) await Promise.all([...members, ...answers().map(({ address }) => address)].map(add));
    })).then(decided);
  }), ANSWER_TIMEOUT);
  const found = answers().map(({ cluster, address }) => `${cluster || "none"} at ${address}`).join(", ");
  return choose(answers(), resolved) ?? new ClusterError(`no cluster has most of the addresses (${found}): start their nodes, or correct the list`);
}

export class Choice {
  /** Once it is chosen, it never changes. */
  cluster: string | undefined;
  /** Why the last node that has answered was refused. */
  refusal: ClusterError | undefined;

  /** Throws unless a node is of the client's cluster, or its server reports none. Without a choice so far, its answer decides. */
  check(answer: Answer | undefined): void {
    this.refusal = undefined;
    if (!answer) return;
    const { address, cluster } = answer;
    if (!cluster) this.#refuse(new ClusterError(`${address} has no cluster yet`));
    this.cluster ??= cluster;
    if (cluster === this.cluster) return;
    this.#refuse(new ClusterError(`${address} belongs to cluster ${cluster}, not to ${this.cluster}: if that was restored or replaced, restart the program`));
  }

  /** Checks a source of discovery. If necessary, the connections to the addresses that the user has listed first choose the cluster. */
  async checkSeed(seed: Connection, listed: Connection[]): Promise<void> {
    await seed.ready;
    if (!this.cluster && seed.transport.answer?.cluster && listed.length !== 1) {
      const result = await survey(listed);
      if (seed.error) throw seed.error; // the search has ended, and has cut off the other answers
      if (result instanceof ClusterError) this.#refuse(result);
      this.cluster ??= result;
    }
    this.check(seed.transport.answer);
  }

  #refuse(error: ClusterError): never {
    this.refusal = error;
    throw error;
  }
}
