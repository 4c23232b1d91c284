/** The service registry and DNS. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import { inFlight, times } from "../../etcd-client/checked-calls.ts";
import type { Instance, Listed } from "../drivers/driver.ts";
import { type Feature, type Step, step, type Trial } from "../trial.ts";
import { wake } from "./watch-steps.ts";

/** Consul gives no more records over UDP. */
const DNS_INSTANCES = 3;
/** A DNS query costs a tenth of a call. */
const QUERIES_IN_CALL = 10;

/** Service 0 is the large one. Nothing connects to the addresses. */
function instancesOf({ keys }: Trial<never>, number: number, length: number): Instance[] {
  const service = `${keys.prefix.slice(0, -1)}-${number}`;
  return times(length, (at) => {
    const address = `127.1.${at >> 7}.${1 + (at & 127)}`;
    return { service, id: `${service}-${at}`, address, port: 1_000 + at };
  });
}

function serviceOf(trial: Trial<never>, number: number): string {
  return (instancesOf(trial, number, 1)[0] as Instance).service;
}

function checkInstances({ instances }: Listed, expected: readonly Instance[]): void {
  const text = (all: readonly Instance[]): string[] =>
    all.map(({ service, id, address, port }) => `${service} ${id} ${address}:${port}`).sort();
  assert.deepEqual(text(instances()), text(expected));
}

/** Both systems spread a change after they have acknowledged it. */
function untilListed(trial: Trial<never>, expected: readonly Instance[]): Promise<unknown> {
  return eventually("the registry has the change", async () =>
    checkInstances(await trial.cluster.registrar.healthy(serviceOf(trial, 0)), expected),
  );
}

/** All calls for one instance go to the same node. */
function forEachInstance(ability: "register" | "heartbeat" | "deregister"): Step {
  return step([ability], async (trial) => {
    const all = instancesOf(trial, 0, trial.input.calls);
    await trial.time(() =>
      trial.spread(all.length, (client, at) => client[ability](all[at] as Instance)),
    );
    await untilListed(trial, ability === "deregister" ? [] : all);
  });
}

export const INSTANCE_STEPS: Feature["steps"] = {
  register: forEachInstance("register"),
  heartbeat: forEachInstance("heartbeat"),
  deregister: forEachInstance("deregister"),
};

export async function offerServices(trial: Trial<never>): Promise<void> {
  const { instances, services } = trial.input;
  const large = instancesOf(trial, 0, instances);
  const all = [
    ...times(services, (at) => instancesOf(trial, at + 1, DNS_INSTANCES)).flat(),
    ...large,
  ];
  await inFlight(8, all.length, (at) => trial.cluster.registrar.register(all[at] as Instance));
  await untilListed(trial, large);
}

function lookUp(type: "A" | "SRV"): Step {
  return step(["resolve"], (trial) => {
    const { calls, services } = trial.input;
    const drawn = trial.draw.fractions(QUERIES_IN_CALL * calls);
    const names = drawn.map((fraction) => serviceOf(trial, 1 + Math.floor(fraction * services)));
    const expected = instancesOf(trial, 1, DNS_INSTANCES).map(({ address, port }) =>
      type === "A" ? address : `${port}`,
    );
    return trial.time(() =>
      trial.spread(names.length, async (client, at) => {
        const found = await client.resolve(names[at] as string, type);
        trial.later(() => assert.deepEqual(found().sort(), expected));
      }),
    );
  });
}

export const DISCOVERY_STEPS: Feature["steps"] = {
  health: step(["healthy"], (trial) => {
    const expected = instancesOf(trial, 0, trial.input.instances);
    const service = serviceOf(trial, 0);
    return trial.time(() =>
      trial.spread(trial.input.calls, async (client) => {
        const found = await client.healthy(service);
        trial.later(() => checkInstances(found, expected));
      }),
    );
  }),
  catalog: step(["services"], (trial) => {
    const expected = times(1 + trial.input.services, (at) => serviceOf(trial, at));
    return trial.time(() =>
      trial.spread(trial.input.calls, async (client) => {
        const found = await client.services();
        trial.later(() => assert.deepEqual(new Set([...found(), ...expected]), new Set(found())));
      }),
    );
  }),
  "dns-a": lookUp("A"),
  "dns-srv": lookUp("SRV"),
  "blocking-service": step(["healthy", "nextHealthy"], async (trial) => {
    const { instances, watches } = trial.input;
    const [service, expected] = [serviceOf(trial, 0), instancesOf(trial, 0, instances + 1)];
    const { index } = await trial.client().healthy(service);
    const answers = await wake(
      trial,
      times(watches, (at) => trial.client(at).nextHealthy(service, index)),
      () => trial.cluster.registrar.register(expected.at(-1) as Instance),
    );
    for (const found of answers) checkInstances(found, expected);
  }),
};

export const CHECK_STEPS: Feature["steps"] = {
  // Caucus damps a check that flaps, and keeps a service's last instance. So each failure has a service with two.
  "fail-until-dns": step(["resolve"], async (trial) => {
    const { registrar } = trial.cluster;
    const pairs = times(trial.input.services, (at) => instancesOf(trial, at, 2));
    const given = async (service: string): Promise<string[]> =>
      (await trial.client(1).resolve(service, "A"))();
    for (const instance of pairs.flat()) await registrar.register(instance);
    for (const at of pairs.keys())
      await eventually(
        "DNS gives both",
        async () => (await given(serviceOf(trial, at))).length === 2,
      );
    await trial.time(async () => {
      for (const [{ id, service }, { address }] of pairs as [Instance, Instance][]) {
        await registrar.write(`agent/check/fail/service:${id}`);
        while ((await given(service)).join() !== address) await sleep(1);
      }
    });
  }),
};
