/** A `caucus node` process of a test or benchmark that can be killed, stopped and started again. */
import assert from "node:assert/strict";
import { eventually } from "@caucus/base/testing";
import { CAUCUS_BIN, type CaucusProcess, type ProcessEnd, startProgram } from "./caucus-process.ts";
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
  /** Both may be changed for the next process. */
  flags: readonly string[];
  tls: Endpoint["tls"];
  readonly nodeOptions: readonly string[];
  /**
   * The script that the node's next process runs: bin/caucus.js of this build or of another one.
   */
  program: string = CAUCUS_BIN;
  /** All processes of this node so far. The last one is the current one. */
  readonly #runs: CaucusProcess[] = [];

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
    const run = this.#runs.at(-1);
    return run !== undefined && run.end === undefined;
  }

  /** The id of the process that was started last. */
  get pid(): number {
    const run = this.#runs.at(-1);
    assert.ok(run !== undefined, `node ${this.label} was never started`);
    return run.pid;
  }

  /** Everything that the processes of this node have printed. */
  get output(): string {
    return this.#runs.map((run) => run.printed()).join("");
  }

  /** Starts a process without waiting for anything. */
  launch(): void {
    assert.ok(!this.isRunning, `node ${this.label} runs already`);
    // Standard input is a pipe that closes however the test ends, which then stops the node.
    const node = [this.program, "node", ...this.#arguments()];
    this.#runs.push(startProgram(process.execPath, [...this.nodeOptions, ...node]));
  }

  /** Starts a process and resolves when it serves HTTP. */
  async start(): Promise<void> {
    this.launch();
    await eventually(`node ${this.label} serves`, async () => {
      const end = this.#runs.at(-1)?.end;
      if (end?.code === ADDRESS_IN_USE) this.launch();
      else if (end !== undefined) return;
      assert.equal((await ask(this, "/livez", { limitMs: 2_000 })).status, 200);
    });
    assert.ok(this.isRunning, `node ${this.label} has ended:\n${this.output}`);
  }

  /** Sends a signal without waiting for its effect. */
  signal(signal: NodeJS.Signals): void {
    assert.ok(this.isRunning, `node ${this.label} does not run`);
    this.#runs.at(-1)?.child.kill(signal);
  }

  /** Sends a signal (default SIGKILL) and resolves when the process is gone. */
  async kill(signal: NodeJS.Signals = "SIGKILL"): Promise<ProcessEnd> {
    this.signal(signal);
    return await this.ended();
  }

  /** Resolves when the process that was started last is gone. */
  async ended(): Promise<ProcessEnd> {
    const run = this.#runs.at(-1);
    assert.ok(run !== undefined, `node ${this.label} was never started`);
    return await run.ended;
  }

  #arguments(): readonly string[] {
    const { apiAddress, rpcAddress } = this;
    return [
      ...["--id", String(this.label), "--data-dir", this.dataDirectory],
      ...(apiAddress === rpcAddress
        ? ["--listen", apiAddress]
        : ["--rpc-addr", rpcAddress, "--api-addr", apiAddress]),
      "--exit-with-parent",
      ...this.flags,
    ];
  }
}
