/** Consul on loopback, with its default timings. It has no recursors, and looks for no updates. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePorts } from "@caucus/base/testing";
import type { CaucusProcess } from "@caucus/cli/testing";
import { type ConsulSettings, launchConsul } from "@caucus/e2e/testing";

const HOST = "127.0.0.1";

interface Ports {
  readonly http: number;
  readonly dns: number;
  readonly serf_lan: number;
  readonly server: number;
}

class ConsulProcess {
  readonly httpPort: number;
  readonly dnsPort: number;
  readonly raftAddress: string;
  readonly #file: string;
  readonly #settings: ConsulSettings;
  #running: CaucusProcess | undefined;

  constructor(file: string, settings: ConsulSettings, ports: Ports) {
    [this.httpPort, this.dnsPort] = [ports.http, ports.dns];
    this.raftAddress = `${HOST}:${ports.server}`;
    this.#file = file;
    this.#settings = settings;
  }

  /** Undefined unless it runs. */
  get pid(): number | undefined {
    return this.#running?.end === undefined ? this.#running?.pid : undefined;
  }

  async start(): Promise<void> {
    this.#running = launchConsul(this.#file, this.#settings);
    await eventually(
      `Consul with ${this.#file} has a leader`,
      async () => (await this.leader()) !== "",
    );
  }

  async leader(): Promise<string> {
    const url = `http://${HOST}:${this.httpPort}/v1/status/leader`;
    return (await (await fetch(url, { signal: AbortSignal.timeout(60_000) })).json()) as string;
  }

  async kill(): Promise<void> {
    this.#running?.child.kill("SIGKILL");
    await this.#running?.ended;
  }
}

export interface ConsulCluster {
  /** The servers come first. */
  readonly processes: readonly ConsulProcess[];
  leader(): Promise<ConsulProcess>;
  stop(): Promise<void>;
}

export function consulName(): string {
  const [version = "Consul"] = execFileSync("consul", ["version"], { encoding: "utf8" }).split(
    "\n",
  );
  return version.replace(" v", " ");
}

export async function startConsul(
  servers: number,
  agents: number,
  furtherSettings: (at: number) => ConsulSettings,
): Promise<ConsulCluster> {
  const directory = await mkdtemp(join(tmpdir(), "caucus-bench-"));
  const free = await freePorts(4 * (servers + agents));
  const ports = Array.from({ length: servers + agents }, (_, at): Ports => {
    const [http = 0, dns = 0, serf_lan = 0, server = 0] = free.slice(4 * at);
    return { http, dns, serf_lan, server };
  });
  const processes = ports.map((own, at) => {
    const further = furtherSettings(at);
    const settings = { ...configuration(directory, ports, servers, at), ...further };
    const file = join(directory, `n${at}.json`);
    return new ConsulProcess(file, { ...settings, ports: { ...own, ...further.ports } }, own);
  });
  const stop = async (): Promise<void> => {
    await Promise.all(processes.map((each) => each.kill()));
    await rm(directory, { recursive: true, force: true });
  };
  try {
    await Promise.all(processes.map((each) => each.start()));
  } catch (error) {
    await stop();
    throw error;
  }
  const leader = async (): Promise<ConsulProcess> => {
    const address = await processes.at(-1)?.leader();
    return processes.find(({ raftAddress }) => raftAddress === address) ?? assert.fail("no leader");
  };
  return { processes, leader, stop };
}

function configuration(
  directory: string,
  ports: readonly Ports[],
  servers: number,
  at: number,
): ConsulSettings {
  const others = ports.slice(0, servers).filter((each) => each !== ports[at]);
  return {
    node_name: `n${at}`,
    data_dir: join(directory, `n${at}`),
    ...(at < servers && { server: true, bootstrap_expect: servers }),
    bind_addr: HOST,
    client_addr: HOST,
    retry_join: others.map(({ serf_lan }) => `${HOST}:${serf_lan}`),
    retry_interval: "1s",
    log_level: "err",
    // All blocking queries come from one address, of which it takes 200 connections by default.
    limits: { http_max_conns_per_client: 4_096 },
  };
}
