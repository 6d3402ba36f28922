// Chooses the cluster of a client whose addresses may lead to several, by the rule of the server's package onecluster.
// Two clients that use different clusters can hold the same lock.

import { type Connection, fields } from "./connection.cjs";
import { briefly } from "./time.cjs";

/** Milliseconds after which an address counts as silent. */
const ANSWER_TIMEOUT = 2_000;

export interface Answer {
  address: string;
  /** "" while the node has none. */
  cluster: string;
  /** The node knows no other member. */
  alone: boolean;
}

/** A node isn't known to be of the client's cluster. It is no LockError, so the search goes on. */
export class ClusterError extends Error {}

/** Returns what a reply to HELLO says about the node's cluster, unless the server reports none. */
export function answerOf(address: string, hello: unknown): Answer | undefined {
  const { redfence_cluster: cluster, redfence_members: members } = fields(hello);
  return typeof cluster === "string" ? { address, cluster, alone: Number(members) <= 1 } : undefined;
}

/** Returns the cluster that most addresses report, or why there is none, or undefined while the pending answers can change that. */
export function choose(answers: (Answer | undefined)[], pending: number): string | ClusterError | undefined {
  const votes = answers.flatMap((answer) => (answer?.cluster ? answer : []));
  const groups = [...new Set(votes.map(({ cluster }) => cluster))].map((id) => votes.filter(({ cluster }) => cluster === id));
  const [most = [], second = []] = groups.sort((a, b) => b.length - a.length);
  const confirmed = most.some(({ alone }) => !alone) || most.length === answers.length;
  if (most[0] && confirmed && most.length - second.length > pending) return most[0].cluster;
  if (pending > 0) return undefined;
  if (!most[0]) return new ClusterError("no address has reported a cluster");
  if (groups.length === 1) {
    return new ClusterError(`${most[0].address} is a cluster by itself, and other addresses don't confirm it: start their nodes, or remove them from the list`);
  }
  const found = votes.map(({ cluster, address }) => `${cluster} at ${address}`).join(", ");
  return new ClusterError(`the addresses lead to different clusters (${found}): list only the nodes of one, or make them one cluster`);
}

/** Waits until the answers of the listed addresses decide. */
async function survey(listed: Connection[]): Promise<string | ClusterError> {
  const answers = (): (Answer | undefined)[] => listed.map(({ transport }) => transport.answer);
  let pending = listed.length;
  await briefly(new Promise<void>((decided) => {
    const count = (): void => (choose(answers(), --pending) ? decided() : undefined);
    for (const { ready } of listed) ready.then(count, count);
  }), ANSWER_TIMEOUT);
  return choose(answers(), 0)!;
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
