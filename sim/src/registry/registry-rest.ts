import { readRegistryNode } from "@caucus/kv";
import type { RegistryMachine, Site } from "./registry-machine.ts";

/** V10: what still differs between the machines, the state and the copies; undefined if nothing does. */
export function unrest({ log, machines }: Site): string | undefined {
  return machines.map((machine) => unrestOf(machine, log)).find((problem) => problem !== undefined);
}

function unrestOf(
  { broken, declaredId, isUndeclared, name, process }: RegistryMachine,
  { truth }: Site["log"],
): string | undefined {
  const state = readRegistryNode(truth.state, name)?.state;
  if (process === undefined)
    return state === "down" || state === undefined ? undefined : `${name} is gone, but ${state}`;
  const { registry } = process;
  if (state !== "up") return `${name} runs, but is ${state}`;
  if (!registry.isLoaded || registry.catalog().head.index < truth.index) return `${name} is behind`;
  if (registry.isCutOff) return `${name} believes that it is cut off`;
  const instances = [...registry.catalog().instancesOf(name)];
  const declared = instances.flatMap(({ id, isDeclared }) => (isDeclared ? id : [])).join();
  if (declared !== declaredId && !(isUndeclared && declared === ""))
    return `${name} has not just what it declares`;
  for (const { id, removeAfterMs, status } of instances.flatMap(({ checks }) => checks)) {
    if ((status === "critical") !== broken.has(id)) return `${name}/${id} is ${status}`;
    if (status === "critical" && removeAfterMs > 0) return `${name}/${id} is still to be removed`;
  }
  return undefined;
}
