import { freePorts } from "@caucus/base/testing";
import { type AgentProcess, RegistryCluster } from "@caucus/cli/testing";
import { targetOf } from "../load/http-load.ts";
import { completeReserve } from "../systems/caucus-system.ts";
import { HOST, type RegistryAgent, type RegistrySystem } from "./registry-system.ts";

const QUIET = ["--log-level", "warn"];

export async function startCaucusRegistry(): Promise<RegistrySystem> {
  const cluster = await RegistryCluster.start({ size: 3, flags: QUIET });
  const { members } = cluster;
  const stop = (): Promise<void> => cluster[Symbol.asyncDispose]();
  const add = async (name: string): Promise<RegistryAgent> => {
    const [dnsPort = 0] = await freePorts(1);
    const flags = [...QUIET, "--dns-addr", `${HOST}:${dnsPort}`];
    return agentOf(await cluster.addAgent(name, flags), dnsPort);
  };
  try {
    await Promise.all(members.nodes.map(completeReserve));
    return {
      ...{ name: "Caucus", owner: await add("a1"), asked: await add("a2"), stop },
      async leaveServers(count) {
        const first =
          members.running.length === members.nodes.length ? [await members.leader()] : [];
        const victims = [...new Set([...first, ...members.running])];
        await Promise.all(
          victims.slice(0, victims.length - count).map((node) => node.kill("SIGKILL")),
        );
      },
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

function agentOf(agent: AgentProcess, dnsPort: number): RegistryAgent {
  return {
    httpPort: targetOf(agent).port,
    dnsPort,
    start: () => agent.start(),
    kill: (signal) => agent.kill(signal),
  };
}
