/** The keys of a running Consul, as the source of an import. */

import { isObject } from "@caucus/cli-base";
import type { ImportSource } from "@caucus/node";
import { exactBytes, flagsOf, jsonWithFlags, shownKey } from "../formats/imported-keys.ts";
import type { Notes } from "../formats/notes.ts";
import type { ConsulReader, Fields } from "./consul-reader.ts";

type Page = ReturnType<ImportSource["pages"]> extends AsyncIterable<infer Each> ? Each : never;

const PAGE_KEYS = 1_000;
const PAGE_CHARACTERS = 4 * 2 ** 20;

/** Go writes this escape for a byte that is not UTF-8, but not for the character itself. */
const LOST_BYTE = /(?<!\\)(?:\\\\)*\\ufffd/;

/** Consul has no pages and no history, but one answer has all keys as they were at one moment. */
export function consulKeySource(reader: ConsulReader, notes: Notes): ImportSource {
  let readings = 0;
  const lasting = new Map<unknown, boolean>();
  /** The key of a session that has ended meanwhile is changed or gone, which the import notices. */
  const outlasts = async (session: unknown): Promise<boolean> => {
    if (!lasting.has(session)) {
      const [found] = [await reader.json(`session/info/${session}?consistent`)].flat();
      lasting.set(session, isObject(found) && found["Behavior"] !== "delete");
    }
    return lasting.get(session) === true;
  };
  return {
    lacksHistory: true,
    async head() {
      const { elements, index } = await reader.list("kv/?keys&consistent");
      let keys = 0;
      for await (const _ of elements) keys += 1;
      return { cluster: 0n, revision: index, keys };
    },
    async *pages() {
      const isFirst = ++readings === 1;
      let page: Page[number][] = [];
      let characters = 0;
      for await (const text of (await reader.list("kv/?recurse&consistent")).elements) {
        const parsed = jsonWithFlags(text);
        const fields = isObject(parsed) ? parsed : {};
        const entry = entryOf(fields);
        if (entry === undefined)
          throw reader.failure("unavailable", "lists something that is no key");
        const name = `${fields["Key"]}`;
        if (name.includes("\ufffd") && LOST_BYTE.test(text)) {
          const what = `can't list the key ${shownKey(name)}, whose name is not UTF-8; rename or delete it`;
          throw reader.failure("invalid_argument", what);
        }
        const isEphemeral = Boolean(fields["Session"]) && !(await outlasts(fields["Session"]));
        if (isFirst && fields["Session"])
          notes.add(
            isEphemeral
              ? "keys that end with their sessions"
              : "the holders of keys, which come unlocked",
            name,
          );
        if (isEphemeral) continue;
        page.push(entry);
        characters += text.length;
        if (page.length < PAGE_KEYS && characters < PAGE_CHARACTERS) continue;
        yield page;
        [page, characters] = [[], 0];
      }
      if (page.length > 0) yield page;
    },
    leases: async () => [],
    ttlsMs: async () => new Map(),
  };
}

function entryOf(fields: Fields): Page[number] | undefined {
  const { Key: name, Value: given } = fields;
  const [createRevision = 0, modRevision = 0, lockIndex = -1] = [
    "CreateIndex",
    "ModifyIndex",
    "LockIndex",
  ]
    .map((field) => fields[field])
    .map((index) => (Number.isSafeInteger(index) ? (index as number) : undefined));
  const value =
    given === null || typeof given === "string" ? exactBytes(given ?? "", "base64") : undefined;
  const flags = flagsOf(fields["Flags"]);
  if (typeof name !== "string" || value === undefined || flags === undefined) return undefined;
  if (createRevision < 1 || modRevision < createRevision || lockIndex < 0) return undefined;
  const consul = flags === 0n && lockIndex === 0 ? undefined : { flags, holder: "", lockIndex };
  // Consul counts no versions, so this is the least that the key can have.
  const version = modRevision === createRevision ? 1 : 2;
  const record = { value, createRevision, modRevision, version, lease: 0n, consul };
  return { key: Buffer.from(name), record };
}
