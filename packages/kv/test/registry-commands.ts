/** Commands of the registry, with defaults for what a test does not care about. */
import type { Check, Registration, RegistryCommand } from "../src/index.ts";

export function ttl(id: string, more: Partial<Check> = {}): Check {
  return {
    ...{ id, name: id, notes: "", type: "ttl", target: "", intervalMs: 1_000, timeoutMs: 0 },
    ...{ method: "", headers: [], body: "", usesTls: false, skipsVerification: false },
    ...{ serverName: "", successesToPass: 0, failuresToWarn: 0, failuresToFail: 0 },
    ...{ removeAfterMs: 0, status: "critical", output: "", ...more },
  };
}

export function register(
  node: string,
  id: string,
  service: string,
  more: Partial<Registration> = {},
): Extract<RegistryCommand, { kind: "register-instance" }> {
  const registration = {
    ...{ id, service, address: "", port: 80, tags: [], meta: [], taggedAddresses: [], checks: [] },
    ...{ passingWeight: 1, warningWeight: 1, allowsTagOverride: false, isDeclared: false, ...more },
  };
  return {
    kind: "register-instance",
    node,
    registration,
    replaces: "",
    keepsChecks: false,
  } as const;
}

export function deregister(node: string, id: string, service: string): RegistryCommand {
  return { kind: "deregister-instance", node, id, service, reason: "done" };
}

export function claim(name: string, ifVersion = 0, owner = "", session = "s"): RegistryCommand {
  const definition = { name, address: "10.0.0.1", meta: [], gossipName: name, session, owner };
  return { kind: "claim-node", definition, ifVersion };
}
