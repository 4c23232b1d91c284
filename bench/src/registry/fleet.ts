/** Three real members, and as many simulated agents as a number of instances needs. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { RegistryLink } from "@caucus/agent";
import { eventually } from "@caucus/base/testing";
import { clusterView, metric, RegistryCluster } from "@caucus/cli/testing";
import { type Catalog, REGISTRY_LIMITS, type Registry } from "@caucus/registry";
import { completeReserve } from "../systems/caucus-system.ts";
import {
  LeanAgent,
  linkTo,
  type Members,
  registering,
  startRegistryOf,
  typicalInstance,
} from "./simulated-agent.ts";

/** The nodes that keep a copy and run their checks, with their numbers of instances. */
const KEEPERS = { "keeper-1": REGISTRY_LIMITS.instancesOfNode, "keeper-2": 100, "keeper-3": 100 };
const WRITERS = 128;
export const PATIENCE_MS = 120_000;

export class Fleet implements AsyncDisposable {
  readonly cluster: RegistryCluster;
  readonly link: RegistryLink;
  readonly lean: LeanAgent[] = [];
  readonly keepers: Registry[] = [];
  readonly #members: Members;
  readonly #links: RegistryLink[] = [];
  #numbers = 0;

  private constructor(cluster: RegistryCluster, members: Members) {
    this.cluster = cluster;
    this.#members = members;
    this.link = this.#newLink();
  }

  static async start(): Promise<Fleet> {
    const cluster = await RegistryCluster.start({ size: 3, flags: ["--log-level", "warn"] });
    const { nodes } = cluster.members;
    await Promise.all(nodes.map(completeReserve));
    const { cluster_id } = await clusterView(cluster.members.node(1));
    return new Fleet(cluster, { cluster: String(cluster_id), nodes });
  }

  /** The copy of the first keeper, once it has every write. */
  async catalog(): Promise<Catalog> {
    const [keeper = assert.fail("the fleet is empty")] = this.keepers;
    await eventually("a copy catches up", () => keeper.catchUp(), PATIENCE_MS);
    return keeper.catalog();
  }

  /**
   * Registers instances until the registry has so many. Meanwhile only the keepers read the feed: this
   * process could not take every page once for each agent.
   */
  async growTo(instances: number, perAgent: number): Promise<void> {
    for (const agent of this.lean) agent.unfollow();
    if (this.keepers.length === 0) await this.#addKeepers();
    const homes: string[] = [];
    for (let left = instances - (await this.catalog()).head.instances; left > 0; ) {
      const agent = new LeanAgent(`agent-${this.lean.length + 1}`, this.#members);
      this.lean.push(agent);
      await agent.start();
      homes.push(...Array<string>(Math.min(left, perAgent)).fill(agent.name));
      left -= perAgent;
    }
    await this.#register(homes);
    const index = await this.link.latestIndex();
    for (const agent of this.lean) void agent.follow(this.#members.cluster, index);
  }

  /** Starts one more agent, without instances. Resolves when it has loaded its copy. */
  async load(name: string): Promise<{ registry: Registry; stop: () => Promise<void> }> {
    const link = linkTo(this.#members);
    const registry = startRegistryOf(name, link);
    await new Promise((loaded) => registry.subscribe(loaded));
    const stop = async (): Promise<void> => {
      await eventually(`${name} is listed`, () => registry.catalog().node(name) !== undefined);
      await registry.stop(true);
      link.close();
    };
    return { registry, stop };
  }

  /** Resolves once every agent has read up to the index. */
  async reach(index: number): Promise<void> {
    const has = (): boolean =>
      this.lean.every((agent) => agent.index >= index) &&
      this.keepers.every((keeper) => keeper.catalog().head.index >= index);
    // The pauses of `eventually` would show in a time.
    for (const endMs = performance.now() + PATIENCE_MS; !has(); await sleep(1)) {
      assert.ok(performance.now() < endMs, `not all agents have the index ${index}`);
    }
  }

  /** The highest value that a member has. */
  async highest(series: string): Promise<number> {
    const { nodes } = this.cluster.members;
    return Math.max(...(await Promise.all(nodes.map((node) => metric(node, series)))));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const keeper of this.keepers) keeper.halt();
    for (const agent of this.lean) agent.stop();
    for (const link of this.#links) link.close();
    await this.cluster[Symbol.asyncDispose]();
  }

  async #addKeepers(): Promise<void> {
    for (const [name, instances] of Object.entries(KEEPERS)) {
      const registry = startRegistryOf(name, this.#newLink());
      this.keepers.push(registry);
      await eventually(`${name} is listed`, () => registry.catalog().node(name) !== undefined);
      await this.#register(Array<string>(instances).fill(name));
    }
  }

  /** One instance on each of these nodes. */
  async #register(homes: readonly string[]): Promise<void> {
    const numbered = homes.map((node) => ({ node, number: this.#numbers++ }));
    await inParallel(numbered, ({ node, number }) =>
      this.link.write(registering(node, typicalInstance(number))),
    );
  }

  #newLink(): RegistryLink {
    const link = linkTo(this.#members);
    this.#links.push(link);
    return link;
  }
}

/** A write is repeated if it fails, as it can on a busy machine. Repeating it must be harmless. */
export async function inParallel<Item>(
  items: readonly Item[],
  write: (item: Item) => Promise<unknown>,
  writers: number = WRITERS,
): Promise<void> {
  const left = [...items].reverse();
  const writer = async (): Promise<void> => {
    for (let item = left.pop(); item !== undefined; item = left.pop()) {
      const taken = item;
      await eventually("a write succeeds", () => write(taken));
    }
  };
  try {
    await Promise.all(Array.from({ length: writers }, writer));
  } finally {
    left.length = 0;
  }
}
