/**
 * How long DNS on one agent goes on giving an instance of the other. Each run has a service of its own,
 * because Caucus damps a check that flaps, and with a second instance, because it keeps the last one.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { close, eventually, portOf } from "@caucus/base/testing";
import { askDns } from "./dns-client.ts";
import { call, HOST, put, type RegistrySystem } from "./registry-system.ts";

/** Only DNS gives these. Nothing connects to them. */
const [LEAVING, STAYING] = ["127.0.0.11", "127.0.0.12"];
export const LIMIT_MS = 20_000;
/** An agent that has just started is judged more leniently in gossip. */
const SETTLE_MS = 5_000;
const REGISTER = "agent/service/register";
const LONG_TTL = { TTL: "10m", Status: "passing" };

/** A time in ms, which is infinite if the instance was still given at the limit; or what was seen. */
export type Outcome = number | string;

let services = 0;

/** Resolves with the name of a new service, once DNS gives both of its instances. */
async function offer(system: RegistrySystem, check?: object): Promise<string> {
  const Name = `leaving-${++services}`;
  await eventually(`${system.name} gives ${Name}`, async () => {
    await put(system.asked, REGISTER, { Name, Address: STAYING, Port: 80 });
    await put(system.owner, REGISTER, { Name, Address: LEAVING, Port: 80, Check: check });
  });
  await eventually(`${system.name} gives ${Name}`, async () => {
    const answer = await askDns(system.asked.dnsPort, Name, 1_000);
    return answer.gives(LEAVING) && answer.gives(STAYING);
  });
  return Name;
}

/** From the start of `act` until an answer has only the other instance. */
async function untilGone(
  { asked }: RegistrySystem,
  service: string,
  act: () => unknown,
  limitMs: number = LIMIT_MS,
): Promise<number> {
  const beganMs = performance.now();
  const poll = async (): Promise<number> => {
    for (let tookMs = 0; tookMs < limitMs; await sleep(Math.min(1 + tookMs / 100, 10))) {
      const answer = await askDns(asked.dnsPort, service, limitMs - tookMs);
      tookMs = performance.now() - beganMs;
      if (answer.gives(STAYING) && !answer.gives(LEAVING)) return tookMs;
    }
    return Number.POSITIVE_INFINITY;
  };
  return (await Promise.all([act(), poll()]))[1];
}

export async function failTtl(system: RegistrySystem): Promise<Outcome> {
  const service = await offer(system, LONG_TTL);
  return untilGone(system, service, () => put(system.owner, `agent/check/fail/service:${service}`));
}

export async function failHttp(system: RegistrySystem): Promise<Outcome> {
  let status = 200;
  const server = createServer((_, response) => response.writeHead(status).end());
  await once(server.listen(0, HOST), "listening");
  try {
    const service = await offer(system, {
      HTTP: `http://${HOST}:${portOf(server)}/`,
      Interval: "1s",
    });
    // The first interval of a check is shorter.
    await sleep(1_000 + 1_000 * Math.random());
    const tookMs = await untilGone(system, service, () => {
      status = 500;
    });
    await put(system.owner, `agent/service/deregister/${service}`);
    return tookMs;
  } finally {
    server.closeAllConnections();
    await close(server);
  }
}

export async function lapseTtl(system: RegistrySystem): Promise<Outcome> {
  const service = await offer(system, { TTL: "2s", Status: "passing" });
  return untilGone(system, service, () => put(system.owner, `agent/check/pass/service:${service}`));
}

export async function endAgent(
  system: RegistrySystem,
  signal: NodeJS.Signals,
  limitMs?: number,
): Promise<number> {
  const service = await offer(system);
  await sleep(SETTLE_MS + 1_000 * Math.random());
  const tookMs = await untilGone(system, service, () => system.owner.kill(signal), limitMs);
  await system.owner.start();
  return tookMs;
}

/** Leaves the system without servers. The check fails right after the quorum is lost. */
export async function loseServers(
  system: RegistrySystem,
): Promise<Record<"check" | "agent" | "registration" | "answer", Outcome>> {
  const { asked, owner } = system;
  const [checked, plain] = [await offer(system, LONG_TTL), await offer(system)];
  await sleep(SETTLE_MS);
  await system.leaveServers(1);
  const check = await untilGone(system, checked, () =>
    put(owner, `agent/check/fail/service:${checked}`),
  );
  const [agent, registration] = await Promise.all([
    untilGone(system, plain, () => owner.kill("SIGKILL")),
    tryRegistration(system),
  ]);
  await system.leaveServers(0);
  const { code, gives } = await askDns(asked.dnsPort, plain, LIMIT_MS);
  return { check, agent, registration, answer: gives(STAYING) ? "answers" : code };
}

async function tryRegistration({ asked }: RegistrySystem): Promise<string> {
  const beganMs = performance.now();
  const { status } = await call(asked, "PUT", REGISTER, { Name: "late", Address: STAYING });
  const seconds = ((performance.now() - beganMs) / 1_000).toFixed(1);
  const isHidden = status === 200 && !(await askDns(asked.dnsPort, "late", 2_000)).gives(STAYING);
  return `${status} after ${seconds} s${isHidden ? ", and not in DNS" : ""}`;
}
