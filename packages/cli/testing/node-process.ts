/** A `caucus node` process of a test or benchmark that can be killed, stopped and started again. */
import assert from "node:assert/strict";
import { eventually } from "@caucus/base/testing";
import { type SpawnedNode, spawnNode } from "../src/launch/spawn-node.ts";
import { CAUCUS_BIN, type ProcessEnd } from "./caucus-process.ts";
import { ask, type Endpoint } from "./node-api.ts";

/** The exit code of a node whose port another program has taken while the node was briefly down. */
const ADDRESS_IN_USE = 3;

/** The identity and the addresses of a node, which stay the same for all its processes. */
export interface NodePlace extends Endpoint {
  /** The node's `--id`. */
  readonly label: number;
  readonly rpcAddress: string;
  readonly dataDirectory: string;
  /** Further arguments, such as `--join`. */
  readonly flags: readonly string[];
  /** Arguments of Node.js itself. Default none. */
  readonly nodeOptions?: readonly string[];
}

export class NodeProcess implements NodePlace {
  readonly label: number;
  readonly apiAddress: string;
  readonly rpcAddress: string;
  readonly dataDirectory: string;
  /** These may be changed for the next process. */
  flags: readonly string[];
  tls: Endpoint["tls"];
  nodeOptions: readonly string[];
  /**
   * The script that the node's next process runs: bin/caucus.js of this build or of another one.
   */
  program: string = CAUCUS_BIN;
  /** The process that was started last. */
  #run: SpawnedNode | undefined;
  #output = "";

  constructor(place: NodePlace) {
    this.label = place.label;
    this.apiAddress = place.apiAddress;
    this.rpcAddress = place.rpcAddress;
    this.dataDirectory = place.dataDirectory;
    this.tls = place.tls;
    this.flags = place.flags;
    this.nodeOptions = place.nodeOptions ?? [];
  }

  get isRunning(): boolean {
    const run = this.#run;
    return run !== undefined && run.exit === undefined;
  }

  /** The id of the process that was started last. */
  get pid(): number {
    const run = this.#run;
    assert.ok(run !== undefined, `node ${this.label} was never started`);
    return run.pid ?? 0;
  }

  /** Everything that the processes of this node have printed. */
  get output(): string {
    return this.#output;
  }

  /** Starts a process without waiting for anything. */
  launch(): void {
    assert.ok(!this.isRunning, `node ${this.label} runs already`);
    this.#run = spawnNode({
      program: [...this.nodeOptions, this.program],
      args: this.#arguments(),
      environment: process.env,
      onLine: (line) => {
        this.#output += `${line}\n`;
      },
    });
  }

  /** Starts a process and resolves when it serves HTTP. */
  async start(): Promise<void> {
    this.launch();
    await eventually(`node ${this.label} serves`, async () => {
      const end = this.#run?.exit;
      if (end?.code === ADDRESS_IN_USE) this.launch();
      else if (end !== undefined) return;
      assert.equal((await ask(this, "/livez", { limitMs: 2_000 })).status, 200);
    });
    assert.ok(this.isRunning, `node ${this.label} has ended:\n${this.output}`);
  }

  /** Sends a signal without waiting for its effect. */
  signal(signal: NodeJS.Signals): void {
    assert.ok(this.isRunning, `node ${this.label} does not run`);
    this.#run?.signal(signal);
  }

  /** Sends a signal (default SIGKILL) and resolves when the process is gone. */
  async kill(signal: NodeJS.Signals = "SIGKILL"): Promise<ProcessEnd> {
    this.signal(signal);
    return await this.ended();
  }

  /** Resolves when the process that was started last is gone. */
  async ended(): Promise<ProcessEnd> {
    const run = this.#run;
    assert.ok(run !== undefined, `node ${this.label} was never started`);
    const { code, signal } = await run.ended;
    return { code, signal };
  }

  #arguments(): readonly string[] {
    const { apiAddress, rpcAddress } = this;
    return [
      ...["--id", String(this.label), "--data-dir", this.dataDirectory],
      ...(apiAddress === rpcAddress
        ? ["--listen", apiAddress]
        : ["--rpc-addr", rpcAddress, "--api-addr", apiAddress]),
      ...this.flags,
    ];
  }
}
