/** What the test of a program starts. All of it is stopped at the end, and quoted if the test fails. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { networkInterfaces } from "node:os";
import { basename, join } from "node:path";
import type { TestContext } from "node:test";
import { eventually, freePorts, installed, needs, portOf } from "@caucus/base/testing";
import { type CaucusProcess, RegistryCluster, startProgram } from "@caucus/cli/testing";
import { temporaryFolder } from "../testing/programs.ts";

/** Large programs start slowly on a busy machine. Only a failing test waits this long. */
export const START_MS_MAX = 300_000;
const STOP_MS_MAX = 30_000;
const REQUEST_MS_MAX = 30_000;
const QUOTED_LINES = 40;

/** A cluster of one member, and the agent `edge`, which serves HTTP and DNS. */
export interface Caucus {
  readonly cluster: RegistryCluster;
  readonly http: string;
  readonly etcd: string;
  readonly dnsPort: number;
}

export interface Backend {
  readonly port: number;
  isHealthy: boolean;
}

export class Stage {
  readonly folder: string;
  readonly #stops: (() => unknown)[] = [];
  readonly #outputs: (readonly [string, () => string])[] = [];

  constructor(folder: string) {
    this.folder = folder;
  }

  /** Returns the path of the file. */
  async write(name: string, text: string): Promise<string> {
    await writeFile(join(this.folder, name), text);
    return join(this.folder, name);
  }

  start(
    program: string,
    argv: readonly string[],
    environment: NodeJS.ProcessEnv = {},
  ): CaucusProcess {
    const running = startProgram(installed(program) ?? program, argv, {
      CHECKPOINT_DISABLE: "1",
      HOME: this.folder,
      ...environment,
    });
    this.#outputs.push([basename(program), running.printed]);
    this.#stops.push(() => stop(running));
    return running;
  }

  async startCaucus(): Promise<Caucus> {
    const [etcdPort, dnsPort = 0] = await freePorts(2);
    const etcd = `127.0.0.1:${etcdPort}`;
    const cluster = await RegistryCluster.start({
      flags: ["--etcd-addr", etcd, "--gossip-look-ms=0"],
    });
    this.adopt(cluster);
    const agent = await cluster.addAgent("edge", ["--dns-addr", `127.0.0.1:${dnsPort}`]);
    const http = agent.apiAddress;
    await eventually("the agent is in the registry", () =>
      call(`GET ${http}/api/registry/nodes/edge`),
    );
    return { cluster, http, etcd, dnsPort };
  }

  defer(end: () => unknown): void {
    this.#stops.push(end);
  }

  adopt(cluster: RegistryCluster): void {
    this.#stops.push(() => cluster[Symbol.asyncDispose]());
    for (const node of cluster.members.nodes)
      this.#outputs.push([`member ${node.label}`, () => node.output]);
    this.#outputs.push(["the agent", () => cluster.agents[0]?.output ?? ""]);
  }

  /** A web server that answers with this text, but with 503 on `/health` while it is not healthy. */
  async startBackend(text: string): Promise<Backend> {
    const server = createServer(({ url }, answer) => {
      answer
        .writeHead(url === "/health" && !backend.isHealthy ? 503 : 200, {
          "content-type": "text/plain",
        })
        .end(text);
    });
    this.#stops.push(() => server.close().closeAllConnections());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const backend = { port: portOf(server), isHealthy: true };
    return backend;
  }

  quote(): string {
    const logs = readdirSync(this.folder)
      .filter((name) => name.endsWith(".log"))
      .map((name) => [name, () => readFileSync(join(this.folder, name), "utf8")] as const);
    return [...this.#outputs, ...logs]
      .flatMap(([name, read]) => [`--- ${name}`, ...read().split("\n").slice(-QUOTED_LINES)])
      .join("\n");
  }

  /** The latest goes first, because it needs the earlier ones while it stops. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const end of this.#stops.toReversed()) await end();
  }
}

export async function stop({ child, ended }: CaucusProcess): Promise<void> {
  child.kill();
  const timer = setTimeout(() => {
    child.kill("SIGKILL");
    // Its children may hold these pipes open.
    for (const pipe of child.stdio) pipe?.destroy();
  }, STOP_MS_MAX);
  await ended;
  clearTimeout(timer);
}

/** `line` is a method and a URL without `http://`. The request must succeed, with JSON or no body. */
export async function call<Answer>(
  line: string,
  body?: object,
  headers: Record<string, string> = {},
): Promise<Answer> {
  const [method = "", url] = line.split(" ");
  const answer = await fetch(`http://${url}`, {
    method,
    headers,
    body: body === undefined ? null : JSON.stringify(body),
    signal: AbortSignal.timeout(REQUEST_MS_MAX),
  });
  const text = await answer.text();
  assert.ok(answer.ok, `${line}: ${answer.status} ${text}`);
  return JSON.parse(text || "null");
}

/** The body of a test. A missing program skips it. */
export function withPrograms(
  programs: readonly string[],
  body: (stage: Stage) => Promise<void>,
): (t: TestContext) => Promise<void> {
  return async (t) => {
    const { skip } = needs(...programs);
    if (skip) return t.skip(skip);
    assert.ok(
      Object.values(networkInterfaces())
        .flat()
        .every((address) => address?.internal),
      "programs may dial out from here; npm run test:programs gives them only loopback",
    );
    await using folder = await temporaryFolder();
    await using stage = new Stage(folder.path);
    try {
      await body(stage);
    } catch (thrown) {
      console.error(stage.quote());
      throw thrown;
    }
  };
}
