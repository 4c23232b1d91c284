/** Consul on loopback, with its default timings. It has no recursors, and looks for no updates. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePorts } from "@caucus/base/testing";
import type { CaucusProcess } from "@caucus/cli/testing";
import { type ConsulSettings, launchConsul } from "@caucus/e2e/testing";
import { call, HOST, type RegistryAgent, type RegistrySystem } from "./registry-system.ts";

const NAMES = ["s1", "s2", "s3", "a1", "a2"];
const SERVERS = 3;

interface Ports {
  readonly http: number;
  readonly dns: number;
  readonly serf_lan: number;
  readonly server: number;
}

class ConsulProcess implements RegistryAgent {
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
    return (await (await call(this, "GET", "status/leader")).json()) as string;
  }

  async kill(signal: NodeJS.Signals): Promise<void> {
    this.#running?.child.kill(signal);
    await this.#running?.ended;
  }
}

export async function startConsulRegistry(program: string): Promise<RegistrySystem> {
  const [version = "Consul"] = execFileSync(program, ["version"], { encoding: "utf8" }).split("\n");
  const directory = await mkdtemp(join(tmpdir(), "caucus-bench-"));
  const free = await freePorts(4 * NAMES.length);
  const ports = NAMES.map((_, at): Ports => {
    const [http = 0, dns = 0, serf_lan = 0, server = 0] = free.slice(4 * at);
    return { http, dns, serf_lan, server };
  });
  const all = ports.map((own, at) => {
    const file = join(directory, `${NAMES[at]}.json`);
    return new ConsulProcess(file, configuration(directory, ports, at), own);
  });
  const [owner, asked] = all.slice(SERVERS) as [ConsulProcess, ConsulProcess];
  const stop = async (): Promise<void> => {
    await Promise.all(all.map((each) => each.kill("SIGKILL")));
    await rm(directory, { recursive: true, force: true });
  };
  try {
    await Promise.all(all.map((each) => each.start()));
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    ...{ name: version.replace(" v", " "), owner, asked, stop },
    async leader() {
      const address = await asked.leader();
      return all.find(({ raftAddress }) => raftAddress === address) ?? assert.fail("no leader");
    },
    pids: () => all.flatMap(({ pid }) => pid ?? []),
    async leaveServers(count) {
      const running = all.slice(0, SERVERS).filter(({ pid }) => pid !== undefined);
      const leader = running.length === SERVERS ? await asked.leader() : undefined;
      const first = running.filter(({ raftAddress }) => raftAddress === leader);
      const victims = [...new Set([...first, ...running])].slice(0, running.length - count);
      await Promise.all(victims.map((each) => each.kill("SIGKILL")));
    },
  };
}

function configuration(directory: string, ports: readonly Ports[], at: number): ConsulSettings {
  const others = ports.slice(0, SERVERS).filter((each) => each !== ports[at]);
  return {
    node_name: NAMES[at],
    data_dir: join(directory, `${NAMES[at]}`),
    ...(at < SERVERS && { server: true, bootstrap_expect: SERVERS }),
    bind_addr: HOST,
    client_addr: HOST,
    ports: { ...ports[at] },
    retry_join: others.map(({ serf_lan }) => `${HOST}:${serf_lan}`),
    retry_interval: "1s",
    log_level: "err",
    // All blocking queries come from one address, of which it takes 200 connections by default.
    limits: { http_max_conns_per_client: 4_096 },
  };
}
