/** `[[services]]` in the configuration file: instances that the node registers itself. */
import { CaucusError } from "@caucus/base";
import type { TableKeys, TableListOption } from "@caucus/cli-base";
import type { Registration } from "@caucus/registry";
import { checkTypeOf, type GivenInstance, registrationOf } from "@caucus/registry/given-instance";

type Declared = GivenInstance & { readonly name?: string; readonly id?: string };
type CheckKeys = keyof NonNullable<GivenInstance["checks"]>[number];

const CHECK_KEYS: Readonly<Record<CheckKeys, TableKeys[string]>> = {
  name: "string",
  notes: "string",
  status: "string",
  ttl_ms: "integer",
  http: "string",
  tcp: "string",
  grpc: "string",
  args: "strings",
  interval_ms: "integer",
  timeout_ms: "integer",
  remove_after_ms: "integer",
  method: "string",
  headers: "pairs",
  body: "string",
  tls: "boolean",
  tls_skip_verify: "boolean",
  tls_server_name: "string",
  successes_to_pass: "integer",
  failures_to_warn: "integer",
  failures_to_fail: "integer",
};

const KEYS: Readonly<Record<keyof Declared, TableKeys[string]>> = {
  name: "string",
  id: "string",
  address: "string",
  port: "integer",
  tags: "strings",
  meta: "pairs",
  weight: "integer",
  warning_weight: "integer",
  checks: [CHECK_KEYS],
};

/** Those of the instances that a node registers by itself. */
const OWN_IDS = ["caucus", "caucus-announced"];

export const SERVICES_OPTION: TableListOption = {
  type: "tables",
  settableBy: "file",
  doc: "Service instances that this node registers, each under the heading [[services]]: name, id, address, port, tags, meta, weight, warning_weight and [[services.checks]]. docs/guides/services.md describes them.",
  keys: KEYS,
  problemOf(table: Declared, earlier: readonly Declared[]) {
    if (table.name === undefined) return "name is missing";
    const id = idOf(table);
    if (OWN_IDS.includes(id)) return `the id "${id}" is the node's own; set another id`;
    if (earlier.some((other) => idOf(other) === id)) {
      return `two instances have the id ${JSON.stringify(id)}, which is the name unless id is set`;
    }
    try {
      registrationOf(table.name, id, table, "file");
      return undefined;
    } catch (thrown) {
      return CaucusError.from(thrown).message;
    }
  },
};

/** `texts`: the value of the option. Throws CaucusError `invalid_argument` for a script that is not allowed. */
export function declaredServices(
  texts: readonly string[],
  allowsScripts = true,
): readonly Registration[] {
  return texts.map((text) => {
    const table = JSON.parse(text) as Declared;
    if (!allowsScripts && table.checks?.some(({ args }) => args !== undefined)) {
      const message = `the service ${JSON.stringify(idOf(table))} has a check with args, which needs --local-script-checks`;
      throw new CaucusError("invalid_argument", message);
    }
    return registrationOf(table.name ?? "", idOf(table), table, "file");
  });
}

/** For `caucus config show`. It leaves out what a check sends, which may be a credential. */
export function describeService({
  address,
  checks,
  id,
  port,
  service,
  tags,
}: Registration): string {
  const facts = {
    id,
    address,
    port: port || "",
    tags: tags.join("+"),
    checks: checks.map(checkTypeOf).join("+"),
  };
  const given = Object.entries(facts).filter(([, value]) => value !== "");
  return `${service} (${given.map((fact) => fact.join("=")).join(" ")})`;
}

function idOf({ id, name = "" }: Declared): string {
  return id ?? name;
}
