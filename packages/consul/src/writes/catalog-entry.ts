/** Reads the body of `catalog/register`. An import from Consul gives its nodes the same form. */

import { type Pairs, registrationProblem } from "@caucus/kv";
import { type Check, foldCase, newCheck, type Registration } from "@caucus/registry";
import { invalid, quote } from "@caucus/server/http";
import { durationNs, durationText } from "../calls/duration.ts";
import type { ConsulCall } from "../calls/routes.ts";
import {
  checkedId,
  checksIn,
  readService,
  refuseScopes,
  required,
  statusIn,
} from "./definitions.ts";
import { Fields } from "./fields.ts";

type Datacenters = Pick<ConsulCall["query"], "checkDatacenter">;

/** Clients send back what they have read. */
const SHOWN_ONLY = "CreateIndex ModifyIndex ContentHash ServiceName ServiceTags Type";
const DURATIONS = ["Interval", "Timeout", "DeregisterCriticalServiceAfter", "TTL"] as const;
const DEFINED: readonly string[] =
  "HTTP Header Method Body TLSServerName TLSSkipVerify DisableRedirects TCP TCPUseTLS UDP H2PING H2PingUseTLS GRPC GRPCUseTLS OSService OutputMaxSize ScriptArgs DockerContainerID Shell AliasNode AliasService".split(
    " ",
  );
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;
/** Consul lets a new node lack an address. Here each has one, so it gets a name that never resolves (RFC 6761). */
const NO_ADDRESS = "unknown.invalid";

export interface Entry {
  readonly node: { readonly name: string; readonly address: string; readonly meta: Pairs };
  /** The name of the node as it was given. */
  readonly spelling: string;
  readonly keepsNode: boolean;
  readonly service: Registration | undefined;
  /** With the id of their instance; empty for the node. Those of `service` are part of it. */
  readonly checks: readonly (readonly [id: string, check: Check])[];
}

/** @throws CaucusError `invalid_argument` */
export function entryIn(body: unknown, query: Datacenters): Entry {
  const fields = new Fields("the body", body);
  const spelling = nodeIn(fields, query);
  const name = foldCase(spelling);
  const keepsNode = fields.boolean("SkipNodeUpdate");
  const node = {
    name,
    address: fields.text("Address") || (keepsNode ? NO_ADDRESS : ""),
    meta: fields.pairs("NodeMeta"),
  };
  // The id that a node shows follows from its name.
  const id = fields.text("ID");
  if (id !== "" && !UUID.test(id)) throw invalid(`ID must be a UUID, not ${quote(id)}`);
  if (
    fields
      .pairs("TaggedAddresses")
      .some(([, address]) => address !== "" && address !== node.address)
  ) {
    throw invalid(
      "TaggedAddresses must be empty: a node has one address, but a service can have more",
    );
  }
  fields.passOver("Locality");
  const bare = serviceIn(fields.object("Service"), query);
  const all = checksIn(fields).map((check) => checkIn(check, name));
  fields.finish();
  const own = all.filter(([id]) => id === bare?.id).map(([, check]) => check);
  const service = bare && { ...bare, checks: own };
  const problem = service && registrationProblem(service);
  if (problem !== undefined) throw invalid(problem);
  return { node, spelling, keepsNode, service, checks: all.filter(([id]) => id !== bare?.id) };
}

export function nodeIn(fields: Fields, query: Datacenters): string {
  query.checkDatacenter("Datacenter", fields.text("Datacenter"));
  refuseScopes(fields);
  fields.refuse("WriteRequest", "send a token as X-Consul-Token");
  return required(fields, "Node");
}

function serviceIn(fields: Fields | undefined, query: Datacenters): Registration | undefined {
  if (fields === undefined) return undefined;
  const service = readService(fields, required(fields, "Service"), "catalog");
  query.checkDatacenter("Datacenter", fields.text("Datacenter"));
  fields.passOver(SHOWN_ONLY);
  fields.finish();
  return service;
}

function checkIn(fields: Fields, node: string): readonly [id: string, check: Check] {
  if (!["", node].includes(foldCase(fields.text("Node")))) {
    throw invalid(`the Node of a check must be ${quote(node)}`);
  }
  if (fields.text("Type") === "session")
    throw invalid(
      "checks of Type session are not supported; use a TTL check that its holder renews",
    );
  // Consul does not run the checks of its catalog either.
  fields.passOver("ExposedPort Interval Timeout");
  refuseScopes(fields);
  const name = fields.text("Name");
  const check = newCheck({
    id: checkedId(fields.text("CheckID") || name),
    name,
    type: "manual",
    body: definitionIn(fields.object("Definition")),
    notes: fields.text("Notes"),
    status: statusIn(fields),
    output: fields.text("Output"),
  });
  if (check.id === "") throw invalid("a check must have a CheckID or a Name");
  const id = fields.text("ServiceID");
  fields.passOver(SHOWN_ONLY);
  fields.finish();
  return [id, check];
}

/** As JSON, with the fields and the form in which Consul shows it. Empty if it has nothing. */
function definitionIn(fields: Fields | undefined): string {
  if (fields === undefined) return "";
  const shown = [
    ...DURATIONS.map(
      (name) => [name, durationText(durationNs(name, fields.take(name) ?? 0))] as const,
    ),
    ...DEFINED.map((name) => [name, fields.take(name)] as const),
  ].filter(([, value]) => value && value !== "0s");
  return shown.length === 0 ? "" : JSON.stringify(Object.fromEntries(shown));
}
