/** Compares two states of a prefix. Both are sorted, so only a page of each is in memory. */
import { printable } from "@caucus/base";
import { shownValue } from "@caucus/cli-base";
import type { ListEntry } from "@caucus/client";
import type { Pages } from "./key-source.ts";

export type KeyName = Pick<ListEntry, "key" | "keyEncoding">;

/** A side is undefined if the key did not exist there. */
export interface Difference extends KeyName {
  readonly before: ListEntry | undefined;
  readonly after: ListEntry | undefined;
}

/** So many characters of two values are shown before the first one in which they differ. */
const CONTEXT_CHARACTERS = 20;

/** Keys differ in their values, their flags, their leases or their holders, but not in their revisions. */
export async function* differences(older: Pages, newer: Pages): AsyncGenerator<Difference> {
  for await (const [before, after] of paired(entriesOf(older), entriesOf(newer))) {
    const { key, keyEncoding } = (before ?? after) as ListEntry;
    if (COMPARED.some((field) => before?.[field] !== after?.[field]))
      yield { key, keyEncoding, before, after };
  }
}

/** Each key of two sorted sequences, with what either of them has for it. */
export async function* paired<Left extends KeyName, Right extends KeyName>(
  left: AsyncGenerator<Left, undefined>,
  right: AsyncGenerator<Right, undefined>,
): AsyncGenerator<readonly [Left | undefined, Right | undefined]> {
  let [one, other] = [(await left.next()).value, (await right.next()).value];
  while (one !== undefined || other !== undefined) {
    const order = one && other ? Buffer.compare(keyBytes(one), keyBytes(other)) : one ? -1 : 1;
    yield [order <= 0 ? one : undefined, order >= 0 ? other : undefined];
    if (order <= 0) one = (await left.next()).value;
    if (order >= 0) other = (await right.next()).value;
  }
}

const ATTACHED = ["flags", "lease", "holder"] as const;
const COMPARED = ["value", "encoding", ...ATTACHED] as const;

export async function* entriesOf(pages: Pages): AsyncGenerator<ListEntry, undefined> {
  for await (const page of pages) yield* page;
}

export function keyBytes({ key, keyEncoding }: KeyName): Buffer {
  return Buffer.from(key, keyEncoding);
}

export function keyText({ key, keyEncoding }: KeyName): string {
  return keyEncoding === "base64" ? `${key} (base64)` : printable(key);
}

/** How the value of a key goes from one side to the other, in one short line. */
export function transitionText(from: ListEntry | undefined, to: ListEntry | undefined): string {
  let same = 0;
  if (from?.encoding === "utf-8" && to?.encoding === "utf-8" && from.value !== to.value)
    while (from.value[same] === to.value[same]) same++;
  const cut = same > 2 * CONTEXT_CHARACTERS ? same - CONTEXT_CHARACTERS : 0;
  const sideText = (side: ListEntry): string =>
    [
      shownValue(cut === 0 ? side : { encoding: "utf-8", value: `…${side.value.slice(cut)}` }) ||
        '""',
      ...ATTACHED.flatMap((field) =>
        side[field] === undefined ? [] : `(${field} ${side[field]})`,
      ),
    ].join(" ");
  return printable([from, to].flatMap((side) => (side ? sideText(side) : [])).join("  ->  "));
}
