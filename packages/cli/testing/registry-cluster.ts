/** Members and agents as real processes, each with a copy of the service registry. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { eventually, freePorts } from "@caucus/base/testing";
import { CAUCUS_BIN, type CaucusProcess, type ProcessEnd, startProgram } from "./caucus-process.ts";
import { ask, type Endpoint } from "./node-api.ts";
import { ProcessCluster, type ProcessClusterOptions } from "./process-cluster.ts";

/** An agent on loopback. It serves plain HTTP, also in a secured cluster. */
export class AgentProcess implements Endpoint {
  readonly name: string;
  readonly apiAddress: string;
  /** May be changed for the next process. */
  flags: readonly string[];
  program: string = CAUCUS_BIN;
  #run: CaucusProcess | undefined;

  constructor(name: string, apiAddress: string, flags: readonly string[]) {
    this.name = name;
    this.apiAddress = apiAddress;
    this.flags = flags;
  }

  get isRunning(): boolean {
    return this.#run !== undefined && this.#run.end === undefined;
  }

  get pid(): number {
    return this.#run?.child.pid ?? assert.fail(`agent ${this.name} was never started`);
  }

  /** Of the process that was started last. */
  get output(): string {
    return this.#run?.printed() ?? "";
  }

  /** Resolves when it serves HTTP. */
  async start(): Promise<void> {
    const own = ["--node-name", this.name, "--listen", this.apiAddress, "--exit-with-parent"];
    this.#run = startProgram(process.execPath, [this.program, "node", ...own, ...this.flags]);
    await eventually(`agent ${this.name} serves`, async () => {
      if (this.isRunning) assert.equal((await ask(this, "/livez", { limitMs: 2_000 })).status, 200);
    });
    assert.ok(this.isRunning, `agent ${this.name} has ended:\n${this.output}`);
  }

  async kill(signal: NodeJS.Signals = "SIGKILL"): Promise<ProcessEnd | undefined> {
    this.#run?.child.kill(signal);
    return await this.#run?.ended;
  }
}

export class RegistryCluster implements AsyncDisposable {
  readonly members: ProcessCluster;
  readonly agents: AgentProcess[] = [];
  readonly #isSecured: boolean;

  private constructor(members: ProcessCluster, isSecured: boolean) {
    this.members = members;
    this.#isSecured = isSecured;
  }

  /** Member N is the node `node-N`. By default there is one. */
  static async start(options: ProcessClusterOptions = {}): Promise<RegistryCluster> {
    const members = await ProcessCluster.start({ size: 1, ports: "shared", ...options });
    return new RegistryCluster(members, options.secret !== undefined);
  }

  /** In a secured cluster, it gets the agent secret, and a token with the role `agents`. */
  async addAgent(
    name: string,
    flags: readonly string[] = [],
    program: string = CAUCUS_BIN,
  ): Promise<AgentProcess> {
    const [port] = await freePorts(1);
    const seeds = this.members.nodes.map(({ apiAddress }) => apiAddress).join();
    const secured = this.#isSecured ? await this.#credentialsOf(name) : [];
    const agent = new AgentProcess(name, `127.0.0.1:${port}`, [
      "--seed",
      seeds,
      ...secured,
      ...flags,
    ]);
    agent.program = program;
    this.agents.push(agent);
    await agent.start();
    return agent;
  }

  /** Sets a role of this name, with permissions as `caucus auth role set` takes them. Returns a token for it. */
  async token(name: string, ...permissions: readonly string[]): Promise<string> {
    await eventually(`the role ${name}`, () =>
      this.caucus("auth", "role", "set", name, ...permissions),
    );
    const created = await eventually("a token", () =>
      this.caucus("auth", "token", "create", name, "--role", name),
    );
    return /caucus_\S+/.exec(created)?.[0] ?? assert.fail(created);
  }

  /** Runs a command at the first member that runs, as root if there is a secret. Returns its output. */
  caucus(...words: readonly string[]): Promise<string> {
    const [member] = this.members.running;
    const endpoint = `${this.#isSecured ? "https" : "http"}://${member?.apiAddress}`;
    const root = this.#isSecured ? ["--secret-file", this.members.secretFile] : [];
    // On a busy machine, a command can use up the default timeout while it derives its certificate.
    const hasTimeout = words.some((word) => word.startsWith("--timeout-ms"));
    const timeout = hasTimeout ? [] : ["--timeout-ms=30000"];
    return output([...words, "--endpoint", endpoint, ...root, ...timeout]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.agents.map((agent) => agent.kill()));
    await this.members.stop();
  }

  async #credentialsOf(name: string): Promise<string[]> {
    const { secretFile } = this.members;
    const [secret, token] = ["secret", "token"].map((what) =>
      join(dirname(secretFile), `${name}-${what}`),
    ) as [string, string];
    await writeFile(secret, await output(["secret", "agent", "--secret-file", secretFile]), {
      mode: 0o600,
    });
    await writeFile(token, await this.token("agents", "registry:node", "register=api_gateway"));
    return ["--secret-file", secret, "--agent-token-file", token];
  }
}

async function output(words: readonly string[]): Promise<string> {
  const run = startProgram(process.execPath, [CAUCUS_BIN, ...words]);
  assert.equal((await run.ended).code, 0, run.printed());
  return run.output().out;
}
