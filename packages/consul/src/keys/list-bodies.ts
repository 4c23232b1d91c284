import { LIST_LIMIT_MAX } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import type { KeyEntry } from "@caucus/kv";
import { type KeyListing, OneAtATime } from "@caucus/node";
import { KeyList } from "@caucus/server/internal";
import { piecesOf } from "../calls/reading.ts";
import type { ConsulCall } from "../calls/routes.ts";
import { type Body, KEPT_BYTES_MAX, type SharedBodies } from "../calls/shared-bodies.ts";
import { inLane } from "../calls/waiting.ts";
import { arrayOf, bufferOf } from "./entries.ts";
import type { Found } from "./key-waits.ts";
import type { ReadableKeys } from "./readable-keys.ts";

/** It has no pieces if the list must be streamed. */
export type ListBody = Body & Found;

/** H150: all blocking queries on a prefix wake together, so their answer is built once. */
export class ListBodies {
  readonly #bodies: SharedBodies;
  readonly #building = new Map<string, Promise<ListBody>>();
  /** A list of several pages counts in no budget while it is built. */
  readonly #longOnes = new OneAtATime();

  constructor(bodies: SharedBodies) {
    this.#bodies = bodies;
  }

  /** The list at `revision` or a later one. Another client may have read it, so judge the rights afterwards. */
  async atLeast(revision: number, call: ConsulCall, keys: ReadableKeys): Promise<ListBody> {
    const { query, rest } = call;
    const name = JSON.stringify([
      rest,
      query.has("keys") && separatorOf(call),
      query.has("pretty"),
      keys.filter,
    ]);
    let known = this.#bodies.kept(name) as ListBody | undefined;
    while (known === undefined || known.revision < revision) {
      const building = this.#building.get(name);
      if (building === undefined) {
        const own = this.#build(name, call, keys).finally(() => this.#building.delete(name));
        this.#building.set(name, own);
        return await own;
      }
      // The failure may be that of the other client's rights.
      known = await building.catch(() => undefined);
    }
    return known;
  }

  async #build(name: string, call: ConsulCall, keys: ReadableKeys): Promise<ListBody> {
    const short = await inLane(call, { consistency: "local" }, () => bodyOf(call, keys, false));
    const body = short.bytes > 0 ? short : await this.#longOnes.run(() => bodyOf(call, keys, true));
    this.#bodies.keep(name, body);
    return body;
  }
}

async function bodyOf(call: ConsulCall, keys: ReadableKeys, mayBeLong: boolean): Promise<ListBody> {
  const options = { consistency: "local", keysOnly: call.query.has("keys") } as const;
  const list = new KeyList(keys, keys.range, options);
  const first = await list.first(LIST_LIMIT_MAX);
  const none: ListBody = { revision: list.revision, pieces: [], bytes: 0, readers: new Set() };
  if (first.next !== undefined && !mayBeLong) return none;
  const body = { ...none, pieces: [] as Buffer[], count: 0, newest: 0 };
  try {
    for await (const text of textsOf(call, list, first, body)) {
      const piece = Buffer.from(text);
      body.pieces.push(piece);
      body.bytes += piece.length;
      if (body.bytes > KEPT_BYTES_MAX) return none;
    }
  } catch (thrown) {
    // Only a stream has a view, which keeps its revision readable.
    if (CaucusError.from(thrown).code === "compacted") return none;
    throw thrown;
  }
  return { ...body, hasSkipped: list.hasSkipped };
}

/** The JSON of a list, page by page. `tally` follows what has been read. */
export function textsOf(
  call: ConsulCall,
  list: KeyList,
  first: KeyListing,
  tally: { count: number; newest: number },
): AsyncGenerator<string> {
  const { query, rest } = call;
  const namesOf = query.has("keys") ? namesBelow(rest, separatorOf(call)) : undefined;
  const separator = Buffer.from(namesOf === undefined ? "" : separatorOf(call));
  const folderOf = (key: Uint8Array): Uint8Array | undefined => {
    const at = bufferOf(key).indexOf(separator, Buffer.byteLength(rest));
    return at < 0 ? undefined : key.subarray(0, at + separator.length);
  };
  const pages = list.pages(first, separator.length > 0 ? folderOf : undefined);
  return piecesOf(pages, (page) => {
    tally.count += page.length;
    for (const { record } of page) tally.newest = Math.max(tally.newest, record.modRevision);
    return namesOf === undefined ? arrayOf(query, page) : query.json(namesOf(page));
  });
}

function separatorOf({ query }: ConsulCall): string {
  return query.text("separator") || query.text("seperator");
}

/** For the pages of one list, in order. Keys that are the same up to the separator give one name. */
function namesBelow(prefix: string, separator: string): (page: readonly KeyEntry[]) => string[] {
  let last: string | undefined;
  return (page) =>
    page.flatMap(({ key }) => {
      const whole = bufferOf(key).toString();
      const at = separator === "" ? -1 : whole.indexOf(separator, prefix.length);
      const name = at < 0 ? whole : whole.slice(0, at + separator.length);
      if (name === last) return [];
      last = name;
      return [name];
    });
}
