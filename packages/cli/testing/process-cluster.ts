/** A cluster of real processes on loopback, each with RocksDB in a temporary directory. */

import assert from "node:assert/strict";
import { channel } from "node:diagnostics_channel";
import { mkdtempSync, writeFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePorts } from "@caucus/base/testing";
import { type ClusterSecret, rootCredentials } from "@caucus/security";
import { clusterView, notReadyReasons } from "./node-api.ts";
import { type NodePlace, NodeProcess } from "./node-process.ts";

const HOST = "127.0.0.1";

/** How many lines of each node's output are printed after a failure. */
const TAIL_LINES = 40;
/** The runner says here that a test has failed or run out of time, before the test's hooks stop its cluster. */
const failures = channel("caucus:test-failure");

export interface ProcessClusterOptions {
  /** Default 3. */
  readonly size?: number;
  /** `separate`: --rpc-addr and --api-addr; `shared`: --listen. Default `separate`. */
  readonly ports?: "separate" | "shared";
  /** Secures the cluster. `ask` and the like then call its nodes as root. Default: none. */
  readonly secret?: ClusterSecret;
  /** With `secret`: how to call the nodes instead. */
  readonly tls?: NodePlace["tls"];
  /** Those of the first nodes. Default: temporary ones. */
  readonly dataDirectories?: readonly string[];
  /** Further arguments of every node. */
  readonly flags?: readonly string[];
  /** Arguments of Node.js itself. */
  readonly nodeOptions?: readonly string[];
  /** The script that the nodes run: bin/caucus.js of some build. Default: that of this build. */
  readonly program?: string;
  /**
   * The flags with which an initial node forms or joins the cluster. `addresses` are the API and
   * gossip addresses of all initial nodes. Default: `--join`, or `--bootstrap` for a single node.
   */
  readonly formedBy?: (addresses: readonly string[], position: number) => readonly string[];
}

/** A node to add. By default, it gets new addresses and a new data directory. */
export interface FurtherNode extends Partial<NodePlace> {
  readonly label: number;
  /** Arguments in addition to those of the cluster. */
  readonly flags: readonly string[];
}

export class ProcessCluster {
  readonly #directory: string;
  readonly #options: ProcessClusterOptions;
  readonly #nodes: NodeProcess[] = [];
  readonly #records = new Map<string, () => Iterable<unknown>>();
  readonly #report = (): void => this.reportFailure();
  #tls: NodePlace["tls"];

  private constructor(directory: string, options: ProcessClusterOptions) {
    this.#directory = directory;
    this.#options = options;
    failures.subscribe(this.#report);
  }

  /** Starts all nodes at once and waits until they are ready. */
  static async start(options: ProcessClusterOptions = {}): Promise<ProcessCluster> {
    const cluster = new ProcessCluster(await mkdtemp(join(tmpdir(), "caucus-cluster-")), options);
    try {
      await cluster.#form(options.size ?? 3);
      return cluster;
    } catch (error) {
      cluster.printOutput();
      await cluster.stop();
      throw error;
    }
  }

  /** The initial nodes by label, from 1, then those that were added. */
  get nodes(): readonly NodeProcess[] {
    return this.#nodes;
  }

  /** The file from which all nodes read the option `secret`. */
  get secretFile(): string {
    return join(this.#directory, "secret");
  }

  get running(): readonly NodeProcess[] {
    return this.#nodes.filter((node) => node.isRunning);
  }

  node(label: number): NodeProcess {
    const node = this.#nodes[label - 1];
    assert.ok(node !== undefined, `there is no node ${label}`);
    return node;
  }

  /** One more node, not yet started. */
  async add(place: FurtherNode): Promise<NodeProcess> {
    const [addresses] = await this.#freeAddresses(1);
    return this.#place({ ...(addresses as NodeAddresses), ...place });
  }

  /** The leader, once all nodes in `among` (default: the running ones) agree on it. */
  async leader(among: readonly NodeProcess[] = this.running): Promise<NodeProcess> {
    return await eventually("one leader of all", async () => {
      const views = await Promise.all(among.map(clusterView));
      const labels = new Set(views.map(({ leader }) => leader?.id));
      const [label] = labels;
      assert.ok(labels.size === 1 && label !== undefined, `leaders are ${[...labels].join(", ")}`);
      const leader = among.find((node) => node.label === label);
      assert.ok(leader !== undefined, `node ${label} is not among those that were asked`);
      return leader;
    });
  }

  /** Resolves when `/readyz` returns 200 on every node in `among` (default: the running ones). */
  async ready(among: readonly NodeProcess[] = this.running): Promise<void> {
    for (const node of among) {
      await eventually(`node ${node.label} is ready`, async () => {
        // The warnings about these options never go away.
        const reasons = await notReadyReasons(node);
        assert.deepEqual(
          reasons.filter(
            (reason) => !/mixed mode|runs with --insecure|^--hold-state-level/.test(reason),
          ),
          [],
        );
      });
    }
  }

  /** Kills the running nodes and removes all directories. */
  async stop(): Promise<void> {
    failures.unsubscribe(this.#report);
    await Promise.all(this.running.map((node) => node.kill("SIGKILL")));
    await rm(this.#directory, { recursive: true, force: true });
  }

  /** Prints the end of every node's output, to show what went wrong. */
  printOutput(): void {
    for (const { label, output } of this.#nodes) {
      const tail = output.trimEnd().split("\n").slice(-TAIL_LINES).join("\n");
      console.error(`--- output of node ${label}\n${tail}`);
    }
  }

  /**
   * Names something that the test records, such as its clients' history, for `reportFailure`.
   */
  keepOnFailure(name: string, rows: () => Iterable<unknown>): void {
    this.#records.set(name, rows);
  }

  /**
   * A failure of real processes may never repeat. So besides `printOutput`, this saves the whole logs
   * and the test's records in a folder that stays, and prints its path for the runner's summary.
   */
  reportFailure(): void {
    failures.unsubscribe(this.#report);
    this.printOutput();
    const folder = mkdtempSync(join(tmpdir(), "caucus-failure-"));
    for (const [position, { output }] of this.#nodes.entries()) {
      writeFileSync(join(folder, `node-${position + 1}.log`), output);
    }
    for (const [name, rows] of this.#records) {
      const lines = Array.from(rows(), (row) => `${JSON.stringify(row)}\n`);
      writeFileSync(join(folder, `${name}.ndjson`), lines.join(""));
    }
    console.error(`The logs and records of the failed test are kept in ${folder}`);
  }

  async #form(size: number): Promise<void> {
    const { secret } = this.#options;
    if (secret !== undefined) {
      await writeFile(this.secretFile, secret.reveal(), { mode: 0o600 });
      this.#tls = this.#options.tls ?? (await rootCredentials([secret]));
    }
    const addresses = await this.#freeAddresses(size);
    // By default, a single node first waits 3 s for gossip to show a cluster.
    const hasOwnWait = this.#options.flags?.some((flag) => flag.startsWith("--gossip-look-ms"));
    const alone = hasOwnWait === true ? ["--bootstrap"] : ["--bootstrap", "--gossip-look-ms=0"];
    for (const [position, address] of addresses.entries()) {
      const others = addresses.filter((other) => other !== address);
      const join = others.map(({ rpcAddress }) => rpcAddress).join(",");
      const flags =
        this.#options.formedBy?.(
          addresses.map(({ apiAddress }) => apiAddress),
          position,
        ) ?? (size === 1 ? alone : ["--join", join]);
      this.#place({ ...address, label: position + 1, flags });
    }
    await Promise.all(this.#nodes.map((node) => node.start()));
    await this.ready();
  }

  #place(place: FurtherNode & NodeAddresses): NodeProcess {
    const secured = this.#tls === undefined ? [] : ["--secret-file", this.secretFile];
    const node = new NodeProcess({
      dataDirectory:
        this.#options.dataDirectories?.[this.#nodes.length] ??
        join(this.#directory, `data-${this.#nodes.length + 1}`),
      nodeOptions: this.#options.nodeOptions ?? [],
      tls: this.#tls,
      ...place,
      flags: [...secured, ...(this.#options.flags ?? []), ...place.flags],
    });
    if (this.#options.program !== undefined) node.program = this.#options.program;
    this.#nodes.push(node);
    return node;
  }

  async #freeAddresses(count: number): Promise<readonly NodeAddresses[]> {
    const ports = await freePorts(2 * count);
    const isShared = this.#options.ports === "shared";
    return ports.slice(0, count).map((port, position) => ({
      rpcAddress: `${HOST}:${port}`,
      apiAddress: `${HOST}:${isShared ? port : ports[count + position]}`,
    }));
  }
}

type NodeAddresses = Pick<NodePlace, "rpcAddress" | "apiAddress">;

/** Runs `body` with a cluster, and removes the cluster however `body` ends. */
export async function withCluster(
  options: ProcessClusterOptions,
  body: (cluster: ProcessCluster) => Promise<void>,
): Promise<void> {
  const cluster = await ProcessCluster.start(options);
  try {
    await body(cluster);
  } catch (error) {
    cluster.reportFailure();
    throw error;
  } finally {
    await cluster.stop();
  }
}
