/** What gives a token or a role its rights: policies, roles, identities and Consul's templates of policies. */
import type { AclRule, AclType } from "@caucus/kv";
import { invalid, quote } from "@caucus/server/http";
import type { Fields } from "../writes/fields.ts";
import { type AclDocument, type AclScene, isHere, unlessEmpty, variableIn } from "./acl-kind.ts";
import { readPolicy } from "./policy-rules.ts";

const IDENTITY_NAME = /^[a-z0-9]([a-z0-9_-]{0,254}[a-z0-9])?$/;

const DISCOVER = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
const OF_NOMAD =
  'agent_prefix "" { policy = "read" } node_prefix "" { policy = "read" } service_prefix "" { policy = "write" }';
/** `NAME` stands for the name of the service or node. */
const TEMPLATES: ReadonlyMap<string, string> = new Map([
  [
    "builtin/service",
    `service "NAME" { policy = "write" } service "NAME-sidecar-proxy" { policy = "write" } ${DISCOVER}`,
  ],
  ["builtin/node", 'node "NAME" { policy = "write" } service_prefix "" { policy = "read" }'],
  ["builtin/dns", DISCOVER],
  ["builtin/api-gateway", `service "NAME" { policy = "write" } ${DISCOVER}`],
  ["builtin/nomad-server", `acl = "write" ${OF_NOMAD}`],
  ["builtin/nomad-client", `key_prefix "" { policy = "read" } ${OF_NOMAD}`],
]);

export interface Holdings {
  readonly links: readonly string[];
  readonly rules: readonly AclRule[];
  readonly document: AclDocument;
}

/** @throws CaucusError `invalid_argument` */
export function holdingsIn(fields: Fields, scene: AclScene, hasRoles: boolean): Holdings {
  const links = [
    ...linksIn(fields, "Policies", "policy", scene),
    ...(hasRoles ? linksIn(fields, "Roles", "role", scene) : []),
  ];
  const rules: AclRule[] = [];
  const add = (template: string, name: string, datacenters: readonly string[]): void => {
    const own = rulesOfTemplate(template, name);
    if (isHere(datacenters, scene)) rules.push(...own);
  };
  const services = fields.objects("ServiceIdentities").map((each) => {
    const [ServiceName, datacenters] = [each.text("ServiceName"), each.texts("Datacenters")];
    each.finish();
    add("builtin/service", ServiceName, datacenters);
    return { ServiceName, Datacenters: unlessEmpty(datacenters) };
  });
  const nodes = fields.objects("NodeIdentities").map((each) => {
    const [NodeName, Datacenter] = [each.text("NodeName"), each.text("Datacenter")];
    if (Datacenter === "") throw invalid("a node identity must have a Datacenter");
    each.finish();
    add("builtin/node", NodeName, [Datacenter]);
    return { NodeName, Datacenter };
  });
  const templated = fields.objects("TemplatedPolicies").map((each) => {
    const [TemplateName, datacenters] = [each.text("TemplateName"), each.texts("Datacenters")];
    const Name = variableIn(each, "TemplateVariables");
    each.passOver("TemplateID");
    each.finish();
    add(TemplateName, Name, datacenters);
    const TemplateVariables = Name === "" ? undefined : { Name };
    return { TemplateName, TemplateVariables, Datacenters: unlessEmpty(datacenters) };
  });
  const document = {
    ServiceIdentities: unlessEmpty(services),
    NodeIdentities: unlessEmpty(nodes),
    TemplatedPolicies: unlessEmpty(templated),
  };
  return { links: [...new Set(links)], rules, document };
}

/** @throws CaucusError `invalid_argument` */
export function rulesOfTemplate(template: string, name: string): readonly AclRule[] {
  const text = TEMPLATES.get(template);
  if (text === undefined)
    throw invalid(
      `a template must be one of ${[...TEMPLATES.keys()].join(", ")}, not ${quote(template)}`,
    );
  if (text.includes("NAME") && !IDENTITY_NAME.test(name))
    throw invalid(
      `the name of an identity must be up to 256 lower-case letters, digits, and inner - and _, not ${quote(name)}`,
    );
  return readPolicy(text.replaceAll("NAME", name)).rules;
}

function linksIn(fields: Fields, field: string, type: AclType, scene: AclScene): string[] {
  return fields.objects(field).map((link) => {
    const [id, name] = [link.text("ID"), link.text("Name")];
    link.finish();
    const found = id === "" ? scene.byAlias(type, name) : scene.byId(type, id);
    if (found !== undefined) return found.name;
    throw invalid(
      `No such ACL ${type} with ${id === "" ? `name ${quote(name)}` : `ID ${quote(id)}`}`,
    );
  });
}
