/** Parses the request bodies of `raft-key-value`, several of which can take more than one form. */
import type { Command, LearnerRequest } from "@caucus/node";
import {
  checkAddress,
  checkLabel,
  invalid,
  keyBytes,
  nameType,
  quote,
  valueBytes,
} from "@caucus/server/http";
import { checkVoters } from "../routes/cluster/admin.ts";

type Fields = Readonly<Record<string, unknown>>;

/** A write request of `raft-key-value`, and the value that its answer repeats. */
export interface ParsedWrite {
  readonly command: Command;
  readonly echo: string | null;
}

/**
 * Parses `{"Set":{key,value}}`, `{"AddNode":{id,addr}}` or
 * `{"CompareAndSet":{key,expected_version,value}}`.
 */
export function parseWrite(body: unknown): ParsedWrite {
  const entries = Object.entries(requireObject(body, "the body"));
  const [name, content] = entries[0] ?? ["", undefined];
  if (entries.length !== 1) {
    throw invalid(`the body must have exactly one of ${WRITES}, not ${entries.length} fields`);
  }
  switch (name) {
    case "Set": {
      const fields = requireFields(content, name, ["key", "value"]);
      const key = keyBytes(fields["key"], "Set.key");
      const value = valueBytes(fields["value"], "Set.value");
      return { command: { kind: "put", key, value }, echo: fields["value"] as string };
    }
    case "AddNode": {
      const fields = requireFields(content, name, ["id", "addr"]);
      const label = checkLabel(fields["id"], "AddNode.id");
      const address = checkAddress(fields["addr"], "AddNode.addr");
      return { command: { kind: "set-node", label, address }, echo: null };
    }
    case "CompareAndSet": {
      const fields = requireFields(content, name, ["key", "expected_version", "value"]);
      const expectedVersion = checkVersion(fields["expected_version"]);
      const key = keyBytes(fields["key"], "CompareAndSet.key");
      const value = valueBytes(fields["value"], "CompareAndSet.value");
      return { command: { kind: "compare-and-set", key, expectedVersion, value }, echo: null };
    }
    default:
      throw invalid(`the request must be one of ${WRITES}, not ${quote(name)}`);
  }
}

const WRITES = "Set, AddNode, CompareAndSet";

/** Parses `2`, `"2"`, `[2, "host:port"]` or `{node_id, api_addr, rpc_addr | raft_addr}`. */
export function parseAddLearner(body: unknown): LearnerRequest {
  if (Array.isArray(body)) {
    if (body.length !== 2) {
      throw invalid(`the body must be [id, "host:port"], not an array of ${body.length} items`);
    }
    return { label: parseLabel(body[0]), address: checkAddress(body[1], "address") };
  }
  if (typeof body !== "object" || body === null) return { label: parseLabel(body) };

  const fields = body as Fields;
  refuseUnknown(fields, "the body", ["node_id", "api_addr", "rpc_addr", "raft_addr"]);
  const label = parseLabel(fields["node_id"]);
  // Check every address in the request, although only the first one is used.
  const addresses = ["rpc_addr", "raft_addr", "api_addr"]
    .filter((name) => fields[name] !== undefined)
    .map((name) => checkAddress(fields[name], name));
  return addresses[0] === undefined ? { label } : { label, address: addresses[0] };
}

/** Parses `[1, 2]`, or the same as a JSON string. */
export function parseMembers(body: unknown): number[] {
  const members = typeof body === "string" ? parseText(body) : body;
  if (!Array.isArray(members)) {
    throw invalid(`the body must be an array of ids such as [1, 2], not ${nameType(body)}`);
  }
  return checkVoters(members);
}

/**
 * Accepts no body, `{}` or `[]`. Also accepts a list of nodes, as newer versions of
 * `raft-key-value` expect, if it names only this node.
 */
export function checkInitBody(body: unknown, label: number): void {
  const entries = body === undefined ? [] : Object.values(requireCollection(body));
  for (const entry of entries) {
    const id: unknown = Array.isArray(entry) ? entry[0] : entry;
    if (id !== label) {
      throw invalid(`the body must be empty or name only node ${label}, not ${quote(id)}`);
    }
  }
}

function requireCollection(body: unknown): object {
  const allowed = Array.isArray(body) || isEmptyObject(body);
  if (!allowed) throw invalid(`the body must be empty, {} or [], not ${nameType(body)}`);
  return body as object;
}

function isEmptyObject(body: unknown): boolean {
  return typeof body === "object" && body !== null && Object.keys(body).length === 0;
}

function parseLabel(label: unknown): number {
  const isDigits = typeof label === "string" && /^\d{1,16}$/.test(label);
  return checkLabel(isDigits ? Number(label) : label, "node_id");
}

function parseText(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw invalid(`the body must be an array of ids such as [1, 2], not ${quote(text)}`);
  }
}

function checkVersion(version: unknown): number {
  if (typeof version !== "number" || !Number.isSafeInteger(version) || version < 0) {
    const field = "CompareAndSet.expected_version";
    if (version === undefined) throw invalid(`${field} is missing`);
    throw invalid(`${field} must be a non-negative integer, not ${quote(version)}`);
  }
  return version;
}

function requireFields(content: unknown, name: string, known: readonly string[]): Fields {
  const fields = requireObject(content, name);
  refuseUnknown(fields, name, known);
  return fields;
}

function requireObject(content: unknown, name: string): Fields {
  if (typeof content !== "object" || content === null || Array.isArray(content)) {
    if (content === undefined) throw invalid(`${name} is missing`);
    throw invalid(`${name} must be an object, not ${nameType(content)}`);
  }
  return content as Fields;
}

function refuseUnknown(fields: Fields, name: string, known: readonly string[]): void {
  const unknown = Object.keys(fields).find((field) => !known.includes(field));
  if (unknown !== undefined) {
    throw invalid(
      `${name} has an unknown field ${quote(unknown)}; known fields: ${known.join(", ")}`,
    );
  }
}
