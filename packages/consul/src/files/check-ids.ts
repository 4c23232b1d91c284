/**
 * V21: makes the ids of a node's checks unique. Of two checks with one id, Consul keeps the later. Here
 * the other one goes on under another id wherever that is safe, so that no instance loses a check.
 */
import { isDeepStrictEqual } from "node:util";
import { type Check, checkTypeOf } from "@caucus/registry";
import { quote } from "@caucus/server/http";

export interface HeldCheck {
  readonly file: string;
  /** The id of its instance; empty for the node. */
  readonly holder: string;
  readonly check: Check;
  /** Whether a later definition has replaced that of its service. */
  readonly isSuperseded?: boolean;
}

export interface ClashReport {
  note(about: HeldCheck, text: string): void;
  mistake(about: HeldCheck, text: string): void;
}

export function withUniqueIds(all: readonly HeldCheck[], report: ClashReport): HeldCheck[] {
  const taken = new Set(all.map(({ check }) => check.id));
  const byId = new Map<string, HeldCheck>();
  /** The last number that each id has been given as a suffix. */
  const suffixes = new Map<string, number>();
  const rename = (held: HeldCheck, rival: HeldCheck): void => {
    const { id: given } = held.check;
    let suffix = (suffixes.get(given) ?? 1) + 1;
    while (taken.has(`${given}-${suffix}`)) suffix++;
    suffixes.set(given, suffix);
    const id = `${given}-${suffix}`;
    byId.set(id, { ...held, check: { ...held.check, id } });
    report.note(held, `${clashText(given, rival)}, so it runs as ${quote(id)}`);
  };
  for (const later of all) {
    const { id } = later.check;
    const earlier = byId.get(id);
    byId.set(id, later);
    if (earlier === undefined) continue;
    if (isReplaced(earlier, later))
      report.note(
        later,
        `the check ${quote(id)} replaces ${earlier.file === later.file ? "an earlier one in this file" : `that of ${earlier.file}`}`,
      );
    // Heartbeats are sent to the id, so a check with a TTL can't do without it.
    else if (checkTypeOf(earlier.check) !== "ttl") rename(earlier, later);
    else if (checkTypeOf(later.check) === "ttl") report.mistake(earlier, clashText(id, later));
    else {
      byId.set(id, earlier);
      rename(later, earlier);
    }
  }
  return [...byId.values()];
}

/** A later file overrides on purpose. A check that is not probed would be critical for ever under a new id. */
function isReplaced(earlier: HeldCheck, later: HeldCheck): boolean {
  const { check, file, holder, isSuperseded = false } = earlier;
  const isProbe = checkTypeOf(check) !== "ttl" && check.type !== "manual";
  return (
    holder === later.holder &&
    (file !== later.file || isSuperseded || !isProbe || isDeepStrictEqual(check, later.check))
  );
}

function clashText(id: string, rival: HeldCheck): string {
  return `the check ${quote(id)} has the id of another in ${rival.file}`;
}
