/** One member with its etcd port, and an agent with the least memory. */
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { MEMORY_MB_MIN } from "@caucus/base";
import { eventually, freePorts } from "@caucus/base/testing";
import { ask, type NodeProcess, RegistryCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { targetOf } from "../load/http-load.ts";
import { completeReserve } from "../systems/caucus-system.ts";
import type { Endpoint } from "../wide/drivers/driver.ts";
import type { Ports } from "./loads.ts";

export interface StageOptions {
  readonly memoryMb: number;
  readonly hasSecret: boolean;
  readonly storage: string;
  /** The script that the nodes run. */
  readonly program: string;
  /** What the member holds for good, as it would for a large registry. Default: nothing. */
  readonly ballastMb?: number;
}

export interface Stage {
  readonly cluster: RegistryCluster;
  readonly member: NodeProcess;
  readonly ports: Ports;
  readonly endpoint: Endpoint;
}

export async function withStage(
  { ballastMb = 0, hasSecret, memoryMb, program, storage }: StageOptions,
  body: (stage: Stage) => Promise<void>,
): Promise<void> {
  const [etcdPort = 0] = await freePorts(1);
  using folder = mkdtempDisposableSync(join(tmpdir(), "caucus-ballast-"));
  const laden = join(folder.path, "caucus.mjs");
  const ballast = `globalThis.ballast = Buffer.alloc(${ballastMb}e6, 1);`;
  writeFileSync(laden, `${ballast} await import("${pathToFileURL(program)}");`);
  await using cluster = await RegistryCluster.start({
    program: ballastMb > 0 ? laden : program,
    flags: [`--memory-mb=${memoryMb}`, `--storage=${storage}`],
    formedBy: () => ["--bootstrap", "--gossip-look-ms=0", `--etcd-addr=127.0.0.1:${etcdPort}`],
    ...(hasSecret && { secret: createSecret() }),
  });
  const member = cluster.members.node(1);
  await completeReserve(member);
  const agent = await cluster.addAgent("agent", [`--memory-mb=${MEMORY_MB_MIN.agent}`], program);
  const rights = ["read,write,delete=*", "backup"];
  const token = hasSecret ? await cluster.token("bench", ...rights) : undefined;
  const isReady = async (): Promise<boolean> => (await ask(agent, "/readyz?strict")).status === 200;
  await eventually("the agent has found the member", isReady);
  const ports = {
    member: { port: targetOf(member).port, token, usesTls: hasSecret },
    etcd: { port: etcdPort, token, usesTls: hasSecret },
    agent: { port: targetOf(agent).port, token, usesTls: false },
  };
  const endpoint = { httpPort: 0, etcdPort, dnsPort: 0, token, ca: token && "" };
  await body({ cluster, endpoint, member, ports });
}
