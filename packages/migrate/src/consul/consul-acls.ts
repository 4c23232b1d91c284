/** The policies, roles, auth methods, binding rules and tokens of a running Consul. */
import { CaucusError } from "@caucus/base";
import { isObject } from "@caucus/cli-base";
import { AclCopy, HIDDEN } from "@caucus/consul";
import type { SourceRights } from "@caucus/node";
import type { Notes } from "../formats/notes.ts";
import type { ConsulReader } from "./consul-reader.ts";

/** Each type with the path of its list and of one record, and the field of its id. Lists leave out fields. */
const PATHS = [
  ["policy", "policies", "policy", "ID"],
  ["role", "roles", "role", "ID"],
  ["method", "auth-methods", "auth-method", "Name"],
  ["rule", "binding-rules", "binding-rule", "ID"],
  ["token", "tokens", "token", "AccessorID"],
] as const;
const READS_AT_ONCE = 16;
/** Any other warning is about a rule that allows less than it did. */
const IDLE = /has no effect$/;

export type AclRecords = SourceRights["records"];

/** What can't be copied whole is left out, with all that names it: half of a token might lack a `deny`. */
export async function readAcls(
  reader: ConsulReader,
  datacenter: string,
  notes: Notes,
): Promise<AclRecords> {
  const copy = new AclCopy(datacenter, Date.now());
  for (const [type, listPath, path, idField] of PATHS) {
    const ids: string[] = [];
    for await (const listed of reader.objects(`acl/${listPath}?consistent`))
      ids.push(`${listed[idField]}`);
    for (let at = 0; at < ids.length; at += READS_AT_ONCE) {
      const reads = ids
        .slice(at, at + READS_AT_ONCE)
        .map((id) => readOne(reader, `acl/${path}/${encodeURIComponent(id)}`));
      for (const shown of (await Promise.all(reads)).filter(isObject)) {
        // Several tokens can have one name.
        const unique = type === "token" ? undefined : shown["Name"];
        const name = `${unique ?? `${shown[idField]} ${shown["Description"] ?? ""}`}`.trim();
        try {
          if (shown["SecretID"] === HIDDEN)
            throw new Error(
              "Consul shows their secrets only to a token with the policy global-management",
            );
          if (Date.parse(`${shown["ExpirationTime"]}`) <= copy.nowMs) continue;
          for (const warning of await copy.add(type, shown))
            notes.add(
              `in ${listPath}, ${warning}`,
              name,
              IDLE.test(warning) ? undefined : "access",
            );
        } catch (thrown) {
          notes.lose(
            "access",
            `ACL ${listPath}, because ${CaucusError.from(thrown).message}`,
            name,
          );
        }
      }
    }
  }
  return copy.records;
}

/** Undefined for a token that has expired since it was listed. */
function readOne(reader: ConsulReader, path: string): Promise<unknown> {
  return reader.json(path).catch((thrown: unknown) => {
    if (!/with 40[34]: .*ACL not found/.test(CaucusError.from(thrown).message)) throw thrown;
  });
}
