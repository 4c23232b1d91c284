/**
 * Prints a type and a reader for each answer that the client understands, from the schemas of
 * @caucus/api: those about `state`, `cluster`, `load`, `auth` or `service`, as the argument says. `npm run fix` writes
 * them to packages/client/src/answers/.
 */
import {
  addLearnerSchema,
  auditHeadsSchema,
  backupStatusSchema,
  canSchema,
  changesSchema,
  claimSchema,
  closeSessionSchema,
  clusterEventSchema,
  clusterSchema,
  compactHistorySchema,
  createTokenSchema,
  deleteSchema,
  deregisterSchema,
  explainSchema,
  grantLeaseSchema,
  heartbeatSchema,
  listLeasesSchema,
  listLocksSchema,
  listNodesSchema,
  listQuotasSchema,
  listRolesSchema,
  listSchema,
  listServicesSchema,
  listThrottlesSchema,
  listTokensSchema,
  listUsersSchema,
  membersSchema,
  openSessionSchema,
  ownNodeSchema,
  putUserSchema,
  readyzSchema,
  registerSchema,
  reportsSchema,
  retentionSchema,
  revisionAtSchema,
  revokeLeaseSchema,
  revokeTokenSchema,
  serviceAnswer,
  serviceHistorySchema,
  serviceMessageSchema,
  showLeaseSchema,
  showLockSchema,
  showNodeSchema,
  showServiceSchema,
  signInSchema,
  topSchema,
  txnSchema,
  usageSchema,
  watchMessageSchema,
  whoamiSchema,
  writeSchema,
} from "@caucus/api";
import { assert } from "@caucus/base";
import { formatted } from "./formatted.ts";

/** The parts of JSON schema that the schemas of answers use. */
interface Schema {
  readonly type: string | readonly string[];
  readonly description?: string;
  readonly enum?: readonly unknown[];
  readonly items?: Schema;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | false;
}

const cluster = clusterSchema.response[200];
const list = listSchema.response[200].content["application/json"].schema;
const members = membersSchema.response[200];
const lock = showLockSchema("locks").response[200];
const event = clusterEventSchema.properties.state.properties;

/** Each interface follows the interfaces that it refers to. */
type Interfaces = readonly (readonly [name: string, schema: Schema])[];

const STATE_INTERFACES: Interfaces = [
  ["WriteReceipt", writeSchema.response[200]],
  ["DeleteAnswer", deleteSchema.response[200]],
  ["EntryAnswer", list.properties.entries.items],
  ["PageAnswer", list],
  ["TxnRecord", txnSchema.response[200].properties.results.items.properties.records.items],
  ["EventAnswer", watchMessageSchema.properties.events.items],
  ["EventsAnswer", watchMessageSchema],
  ["Retention", retentionSchema.response[200]],
  ["RevisionChanges", changesSchema.response[200].properties.revisions.items],
  ["ChangesAnswer", changesSchema.response[200]],
  ["DatedRevision", revisionAtSchema.response[200]],
  ["CompactionReceipt", compactHistorySchema.response[200]],
  ["LeaseGrant", grantLeaseSchema.response[200]],
  ["LeaseView", showLeaseSchema.response[200]],
  ["LeasePage", listLeasesSchema.response[200]],
  ["RevocationReceipt", revokeLeaseSchema.response[200]],
  ["OpenedSession", openSessionSchema.response[200]],
  ["ClosedSession", closeSessionSchema.response[200]],
  ["Claim", claimSchema],
  ["Holder", lock.properties.holder],
  ["LockView", lock],
  ["LockPage", listLocksSchema.response[200]],
];

const CLUSTER_INTERFACES: Interfaces = [
  ["NodeView", cluster.properties.node],
  ["MemberView", cluster.properties.members.items],
  ["MembershipPolicy", cluster.properties.policy],
  ["MembershipDecision", cluster.properties.decisions.items],
  ["Nominee", cluster.properties.nominees.items],
  ["ClusterAnswer", cluster],
  ["ClusterState", event.cluster],
  ["GossipNode", event.gossip.properties.live.items],
  ["ClusterEvent", clusterEventSchema],
  ["KnownMember", members.properties.members.additionalProperties],
  ["MembersAnswer", members],
  ["MembershipReceipt", addLearnerSchema.response[200]],
  ["Explanation", explainSchema.response[200]],
  ["MemberReport", reportsSchema.response[200].properties.members.items],
  ["NodeReadiness", readyzSchema.response[200]],
  ["BackupView", backupStatusSchema.response[200]],
];

const LOAD_INTERFACES: Interfaces = [
  ["TrafficView", topSchema.response[200].properties.total],
  ["TopView", topSchema.response[200]],
  ["PrefixUsage", usageSchema.response[200].properties.total],
  ["UsageView", usageSchema.response[200]],
  ["ThrottleView", listThrottlesSchema.response[200].properties.throttles.items],
];

const role = listRolesSchema.response[200].properties.roles.items;

const AUTH_INTERFACES: Interfaces = [
  ["Identity", whoamiSchema.response[200]],
  ["AccessDecision", canSchema.response[200]],
  ["AuthReceipt", revokeTokenSchema.response[200]],
  ["UserReceipt", putUserSchema.response[200]],
  ["CreatedToken", createTokenSchema.response[200]],
  ["TokenView", listTokensSchema.response[200].properties.tokens.items],
  ["GrantView", role.properties.grants.items],
  ["RoleView", role],
  ["UserView", listUsersSchema.response[200].properties.users.items],
  ["SignIn", signInSchema.response[200]],
  ["StoredAuditHead", auditHeadsSchema.response[200].properties.heads.items],
  ["QuotaView", listQuotasSchema.response[200].properties.quotas.items],
];

const service = showServiceSchema.response[200];
const history = serviceHistorySchema.response[200];

const SERVICE_INTERFACES: Interfaces = [
  ["ServiceCheck", service.properties.instances.items.properties.checks.items],
  ["ServiceInstance", service.properties.instances.items],
  ["ServiceSummary", serviceAnswer],
  ["FoundService", listServicesSchema.response[200].properties.services.items],
  ["ServicePage", listServicesSchema.response[200]],
  ["InstancePage", service],
  ["ServiceMessage", serviceMessageSchema],
  ["RegistryReceipt", deregisterSchema.response[200]],
  ["InstanceReceipt", registerSchema.response[200]],
  ["HeartbeatReceipt", heartbeatSchema.response[200]],
  ["OwnNode", ownNodeSchema.response[200]],
  ["ServiceNode", showNodeSchema.response[200].properties.node],
  ["NodePage", listNodesSchema.response[200]],
  ["NodeInstancePage", showNodeSchema.response[200]],
  ["ServiceEvent", history.properties.events.items],
  ["ServiceEventPage", history],
];

const TOPICS = {
  state: STATE_INTERFACES,
  cluster: CLUSTER_INTERFACES,
  load: LOAD_INTERFACES,
  auth: AUTH_INTERFACES,
  service: SERVICE_INTERFACES,
};
const INTERFACES = TOPICS[process.argv[2] as keyof typeof TOPICS];

const NAMES: ReadonlyMap<Schema, string> = new Map(
  INTERFACES.map(([name, schema]) => [schema, name]),
);

/** Redundant fields: `success` repeats the HTTP status. In an answer with `id`, `node_id` repeats it. */
function isRedundant(name: string, siblings: object): boolean {
  return name === "success" || (name === "node_id" && "id" in siblings);
}

const RENAMED: ReadonlyMap<string, string> = new Map([["endpoint", "apiAddress"]]);

/** The TypeScript type and the reader in json.ts for each scalar type of JSON schema. */
const SCALARS: Readonly<Record<string, readonly [type: string, reader: string]>> = {
  string: ["string", "text"],
  integer: ["number", "number"],
  number: ["number", "number"],
  boolean: ["boolean", "boolean"],
};

const interfaces = INTERFACES.map(
  ([name, schema]) => `
    ${commentOf(schema)}export interface ${name} ${typeOfFields(schema)}
    export const read${name}: Read<${name}> = ${readerOfFields(schema)};`,
);
const readers = [
  "boolean",
  "listOf",
  "number",
  "objectOf",
  "oneOf",
  "optional",
  "type Read",
  "recordOf",
  "text",
].filter((name) => interfaces.join().includes(name.replace("type ", "")));
const source = `
  /** Written by \`npm run fix\` from the schemas of @caucus/api: do not edit. */
  import { ${readers.join()} } from "./json.ts";
  ${interfaces.join("\n")}`;
process.stdout.write(formatted("packages/client/src/answers.ts", source));

function typeOfFields(object: Schema): string {
  const fields = fieldsOf(object).map(
    ([name, schema]) =>
      `${commentOf(schema)}readonly ${nameOf(name)}: ${typeOf(schema)}${isOptional(object, name) ? " | undefined" : ""};`,
  );
  return `{\n${fields.join("\n")}\n}`;
}

function readerOfFields(object: Schema): string {
  const fields = fieldsOf(object).map(([name, schema]) => {
    const reader = isOptional(object, name) ? `optional(${readerOf(schema)})` : readerOf(schema);
    return `${nameOf(name)}: ["${name}", ${reader}],`;
  });
  return `objectOf({\n${fields.join("\n")}\n})`;
}

function typeOf(schema: Schema): string {
  const { additionalProperties, items } = schema;
  if (schema.enum !== undefined) return choicesOf(schema).join(" | ");
  if (items !== undefined) return `readonly (${typeOf(items)})[]`;
  if (additionalProperties) {
    return `Readonly<Record<string, ${typeOf(additionalProperties)}>>`;
  }
  return NAMES.get(schema) ?? scalarOf(schema)?.[0] ?? typeOfFields(schema);
}

function readerOf(schema: Schema): string {
  const { additionalProperties, items } = schema;
  if (schema.enum !== undefined) return `oneOf(${choicesOf(schema).join(", ")})`;
  if (items !== undefined) return `listOf(${readerOf(items)})`;
  if (additionalProperties) return `recordOf(${readerOf(additionalProperties)})`;
  const name = NAMES.get(schema);
  return name === undefined ? (scalarOf(schema)?.[1] ?? readerOfFields(schema)) : `read${name}`;
}

function scalarOf({ type }: Schema): readonly [type: string, reader: string] | undefined {
  const [name = "", ...others] = [type].flat().filter((one) => one !== "null");
  assert(others.length === 0, "the client reads no field that has one of several types");
  return SCALARS[name];
}

function choicesOf(schema: Schema): string[] {
  return (schema.enum ?? []).filter((choice) => choice !== null).map((choice) => `"${choice}"`);
}

function fieldsOf({ properties = {} }: Schema): [string, Schema][] {
  return Object.entries(properties).filter(([name]) => !isRedundant(name, properties));
}

/** Whether the client's type allows undefined, which represents both null and missing fields. */
function isOptional({ properties = {}, required = [] }: Schema, name: string): boolean {
  return !required.includes(name) || [properties[name]?.type].flat().includes("null");
}

/** The client's name for a field: `rpc_addr` becomes `rpcAddress`. */
function nameOf(field: string): string {
  const name = field
    .replace(/_addr$/, "_address")
    .replace(/_([a-z])/g, (_match, letter: string) => letter.toUpperCase());
  return RENAMED.get(field) ?? name;
}

function commentOf({ description }: Schema): string {
  if (description === undefined) return "";
  const words = description.replace(/\bnull\b/g, "undefined").replace(/\bNull\b/g, "Undefined");
  return `/** ${words} */\n`;
}
