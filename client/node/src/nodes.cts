// Chooses a node in Sentinel and Cluster mode. With its defaults, ioredis would wait forever for a hung one.

import type { Cluster, Redis, RedisOptions } from "ioredis";
import { type Choice, ClusterError } from "./cluster.cjs";
import { type Connection, fields } from "./connection.cjs";
import { tooMany, transient } from "./errors.cjs";
import { knownSentinels, startupNodes } from "./internals.cjs";
import { now, RETRY_PAUSE, settles, TIMEOUT } from "./time.cjs";

/** Milliseconds for which a node that has failed is the last choice. */
const AVOID = 30_000;

type Dial = (node: RedisOptions) => Connection;

const address = ({ host, port }: RedisOptions): string => `${host}:${port}`;

export class Nodes {
  /** The time of each node's last failure. */
  readonly #failed = new Map<string, number>();
  /** The sentinels or Cluster nodes of the last reply. */
  #learned: RedisOptions[] = [];
  #startup: RedisOptions[] = [];

  constructor(readonly redis: Redis | Cluster, readonly choice: Choice) {}

  avoid(node: RedisOptions): void {
    this.#failed.set(address(node), now());
  }

  /** Returns the settings of the leader, or of another node if the leader has failed. */
  async choose(dial: Dial): Promise<RedisOptions> {
    if ("nodes" in this.redis) return this.#ofCluster(this.redis, dial);
    return this.redis.options.sentinels && !this.redis.options.Connector ? this.#ofSentinels(this.redis, dial) : {};
  }

  async #ofCluster(cluster: Cluster, dial: Dial): Promise<RedisOptions> {
    const known = [...this.#learned, ...cluster.nodes().map(({ options: { host, port } }) => ({ host, port }))];
    const lookup = startupNodes(cluster).then((nodes) => (this.#startup = nodes));
    await (known.length > 0 ? settles(lookup, this.#startup.length > 0 ? RETRY_PAUSE : TIMEOUT) : lookup);
    const chosen = await this.#ask([...known, ...this.#startup], this.#startup, dial, async (seed) => {
      const [[, , ...nodes]] = (await seed.call(["CLUSTER", "SLOTS"])) as [unknown[][]];
      const named = nodes.map(([host, port]) => this.#translate(host || seed.node.host, port));
      if (named.length > 1) this.#learned = named; // a node that is cut off may name only itself
      return named;
    });
    return { ...chosen, ...this.#startup.find((node) => address(node) === address(chosen)) }; // its URL may have a password
  }

  async #ofSentinels(redis: Redis, dial: Dial): Promise<RedisOptions> {
    const { name = "", sentinels, sentinelUsername: username, sentinelPassword: password, sentinelTLS, ...options } = redis.options;
    const settings = (node: RedisOptions): RedisOptions =>
      ({ ...node, port: node.port ?? 26379, username, password, tls: sentinelTLS, sentinels: undefined });
    const listed = (sentinels ?? []).map(settings);
    const seeds = [...this.#learned, ...(knownSentinels(redis) ?? listed)].map(settings);
    const chosen = await this.#ask(seeds, listed, dial, async (seed) => {
      const list = async (kind: string): Promise<RedisOptions[]> => {
        const nodes = (await seed.call(["SENTINEL", kind, name]).catch(() => [])) as unknown[];
        return nodes.map(fields).filter(({ flags }) => !/down/.test(String(flags))).map(({ ip, port }) => this.#translate(ip, port));
      };
      const asked = seed.call(["SENTINEL", "GET-MASTER-ADDR-BY-NAME", name]);
      const [master, replicas, peers] = await Promise.all([asked, list("REPLICAS"), list("SENTINELS")]);
      if (!Array.isArray(master)) throw new Error(`the sentinel knows no master named ${name}`);
      if (options.updateSentinels && peers.length > 0) this.#learned = [seed.node, ...peers];
      return [this.#translate(master[0], master[1]), ...replicas];
    });
    return { ...chosen, sentinels: undefined, tls: options.enableTLSForSentinelMode ? options.tls : undefined };
  }

  /** Asks all seeds at once, so that a hung one costs no time. Returns the first node that hasn't failed, or else the first that did. */
  async #ask(seeds: RedisOptions[], listed: RedisOptions[], dial: Dial, list: (seed: Connection) => Promise<RedisOptions[]>): Promise<RedisOptions> {
    for (const [node, time] of this.#failed) if (now() - time > AVOID) this.#failed.delete(node);
    const failed = (node: RedisOptions): number => this.#failed.get(address(node)) ?? 0;
    const connections = [...new Map(seeds.map((seed) => [address(seed), seed])).values()].map(dial);
    const voters = connections.filter(({ node }) => listed.map(address).includes(address(node)));
    const [named, errors, ownErrors]: [RedisOptions[], unknown[], unknown[]] = [[], [], []];
    await new Promise<unknown>((enough) => {
      const add = (nodes: RedisOptions[]): void => {
        named.push(...nodes);
        if (nodes.every(failed)) setTimeout(enough, RETRY_PAUSE).unref();
        else enough(null);
      };
      const ask = async (seed: Connection): Promise<unknown> => {
        await this.choice.checkSeed(seed, voters);
        return list(seed).then(add, (error) => (seed.transport.answer ? ownErrors : errors).push(error));
      };
      void Promise.all(connections.map((seed) => ask(seed).catch((error) => errors.push(error)))).then(enough);
    });
    for (const connection of connections) connection.close();
    const [chosen] = named.sort((a, b) => failed(a) - failed(b));
    if (chosen) return chosen;
    // If the client's cluster has accepted the login, a node that refuses it may be of another.
    const reasons = ownErrors.length > 0 ? ownErrors : errors;
    throw [...ownErrors, ...errors].find(tooMany) ?? reasons.find((error) => !transient(error)) ??
      reasons.find((error) => error instanceof ClusterError) ?? reasons[0];
  }

  #translate(host: unknown, port: unknown): RedisOptions {
    const [node, { natMap }] = [{ host: String(host), port: Number(port) }, this.redis.options];
    return (typeof natMap === "function" ? natMap(address(node)) : natMap?.[address(node)]) ?? node;
  }
}
