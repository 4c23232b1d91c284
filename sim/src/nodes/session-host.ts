/** A node of the registry on which sessions depend, with a check of its own and one of an instance. */
import { encodeUtf8 } from "@caucus/base";
import {
  type Check,
  type Command,
  NODE_ALIVE_CHECK,
  type PointReader,
  type RegistryCommand,
  readRegistryNode,
} from "@caucus/kv";
import { NODE_EXISTS } from "./checkers/consul-sessions.ts";

export const NODE_CHECK = "disk";
export const SERVICE_CHECK = "web";

export interface HostFailure {
  /** The dependency of sessions that the command fails. */
  readonly dependency: string;
  readonly command: RegistryCommand;
}

export function commandsToRegister(node: string): readonly RegistryCommand[] {
  const definition = {
    name: node,
    address: "10.1.0.1",
    meta: [],
    gossipName: node,
    session: node,
    owner: "",
  };
  const registration = {
    id: "web",
    service: "web",
    address: "",
    port: 80,
    tags: [],
    meta: [],
    taggedAddresses: [],
    passingWeight: 1,
    warningWeight: 1,
    allowsTagOverride: false,
    isDeclared: false,
    checks: [passing(SERVICE_CHECK)],
  };
  return [
    { kind: "claim-node", definition, ifVersion: 0 },
    { kind: "register-instance", node, registration, replaces: "", keepsChecks: false },
    {
      kind: "set-check",
      node,
      id: "",
      service: "",
      checkId: NODE_CHECK,
      check: passing(NODE_CHECK),
    },
  ];
}

/** Registers a node with a session that ends at each of its failures, and that holds these keys. */
export function commandsToHold(
  node: string,
  id: string,
  behavior: "release" | "delete",
  keys: readonly string[],
): readonly Command[] {
  const checks = { nodeChecks: [NODE_ALIVE_CHECK, NODE_CHECK], serviceChecks: [SERVICE_CHECK] };
  const session = { id, name: "", node, behavior, lockDelayNs: 10n ** 9n, ttl: "", ...checks };
  const operations = keys.map((name) => {
    const key = encodeUtf8(name);
    return { verb: "lock", key, value: key, flags: 0n, index: 0, session: id } as const;
  });
  return [
    ...commandsToRegister(node),
    { kind: "create-consul-session", session, ttlMs: 60_000 },
    { kind: "consul-txn", operations },
  ];
}

/** The ways in which the node can fail. If `state` lags, some of them do nothing. */
export function failuresOf(node: string, state: PointReader): readonly HostFailure[] {
  const version = readRegistryNode(state, node)?.version ?? 0;
  const results = [{ id: NODE_CHECK, status: "critical", output: "" }] as const;
  const reports = [{ id: "", ifIndex: version, results, removal: undefined }];
  return [
    { dependency: NODE_CHECK, command: { kind: "report-checks", node, reports } },
    {
      dependency: SERVICE_CHECK,
      command: { kind: "deregister-instance", node, id: "web", service: "web", reason: "" },
    },
    {
      dependency: NODE_ALIVE_CHECK,
      command: {
        kind: "mark-node",
        node,
        ifVersion: version,
        state: "down",
        downAtMs: 1,
        silentMs: 0,
      },
    },
    { dependency: NODE_EXISTS, command: { kind: "remove-node", node, ifVersion: 0, reason: "" } },
  ];
}

export function isHealthy(state: PointReader, name: string, dependency: string): boolean {
  const node = readRegistryNode(state, name);
  if (node === undefined) return false;
  if (dependency === NODE_CHECK) return node.checks[0]?.status === "passing";
  if (dependency === SERVICE_CHECK) return node.instances > 0;
  return dependency === NODE_EXISTS || node.state !== "down";
}

function passing(id: string): Check {
  return {
    id,
    name: id,
    notes: "",
    type: "manual",
    target: "",
    intervalMs: 0,
    timeoutMs: 0,
    method: "",
    headers: [],
    body: "",
    usesTls: false,
    skipsVerification: false,
    serverName: "",
    successesToPass: 0,
    failuresToWarn: 0,
    failuresToFail: 0,
    removeAfterMs: 0,
    status: "passing",
    output: "",
  };
}
