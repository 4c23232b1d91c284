/** H187: a token of Consul lists and waits for those keys of a prefix that it may read. */
import { commonPart, covers, partsWithin } from "@caucus/kv";
import {
  compareBytes,
  type KeyRange,
  type KeyValues,
  keyAfter,
  type PartialWatch,
} from "@caucus/node";
import { aclOf } from "../calls/acl-checks.ts";
import type { ConsulCall } from "../calls/routes.ts";

/** The keys of a range, by the rights that a client had at one moment. Each read is judged again. */
export interface ReadableKeys extends Pick<KeyValues, "list" | "openView" | "watch"> {
  readonly range: KeyRange;
  readonly parts: readonly KeyRange[];
  /** Empty if the client must be able to read the whole range. Otherwise it names the client's rules. */
  readonly filter: string;
}

export function readableKeys(call: ConsulCall, range: KeyRange): ReadableKeys {
  const { keyValues } = call.request.caller;
  const acl = aclOf(call);
  if (acl === undefined || covers(acl.spelled.key.read, range)) return allKeys(call, range);
  const parts = partsWithin(acl.spelled.key.read, range);
  return {
    range,
    parts,
    filter: `rules ${acl.id}`,
    // One part at a time, so that the keys between them cost nothing.
    async list(wanted, limit, options = {}) {
      const at = parts.findIndex(({ to }) => to === undefined || compareBytes(wanted.from, to) < 0);
      const part = parts[at] && commonPart(parts[at], wanted);
      if (part === undefined)
        return {
          entries: [],
          next: undefined,
          revision: (await keyValues.history(options)).revision,
        };
      const listing = await keyValues.list(part, limit, options);
      const later = parts[at + 1] && commonPart(parts[at + 1] as KeyRange, wanted);
      const { encoded, entries, next, nextBytes, revision } = listing;
      return { encoded, entries, next: next ?? later?.from, nextBytes, revision };
    },
    openView: () => keyValues.openView(parts[0] ?? range),
    watch({ records = true, revision }, sink) {
      const [first = { from: range.from, to: keyAfter(range.from) }] = parts;
      const request: PartialWatch = {
        range: { from: first.from, to: (parts.at(-1) ?? first).to },
        revision,
        records,
        parts,
      };
      return keyValues.watch(request, sink);
    },
  };
}

export function allKeys({ request: { caller } }: ConsulCall, range: KeyRange): ReadableKeys {
  const { keyValues } = caller;
  return {
    range,
    parts: [range],
    filter: "",
    list: (wanted, limit, options) => keyValues.list(wanted, limit, options),
    openView: () => keyValues.openView(range),
    watch: (request, sink) => keyValues.watch(request, sink),
  };
}
