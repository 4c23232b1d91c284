/** What a change of an instance or a node means for its checks, from state level 16 on. */
import {
  CHECK_STATUSES,
  type Check,
  type RegistryEvent,
  worstOf,
} from "../../model/registry-record.ts";
import { CHECK_DEFINITION } from "../../wire/registry-codec.ts";
import { isSame } from "./registry-records.ts";

/** The outputs in one reason share so many characters. */
const OUTPUT_CHARACTERS_MAX = 200;
/** A reason counts the checks that it can't name within this length. The first one always fits. */
const REASON_LENGTH_MAX = 1_000;

/** K203: a check keeps its date, or its lack of one, for as long as it keeps its status. */
export function withDates(
  before: readonly Check[],
  checks: readonly Check[],
  dateMs: number,
): readonly Check[] {
  return checks.map((check) => {
    const old = before.find(({ id }) => id === check.id);
    const sinceMs = old?.status === check.status ? old.sinceMs : dateMs || undefined;
    return sinceMs === check.sinceMs ? check : { ...check, sinceMs };
  });
}

/** K204: the event for a change from the checks `before`. Undefined if they are all as they were. */
export function eventOfChecks(
  before: readonly Check[],
  checks: readonly Check[],
): Pick<RegistryEvent, "type" | "reason"> | undefined {
  const results: Check[] = [];
  const others: string[] = [];
  for (const check of checks) {
    const old = before.find(({ id }) => id === check.id);
    if (old?.status !== check.status || old.output !== check.output) results.push(check);
    else if (!isSame(CHECK_DEFINITION, old, check)) others.push(`check ${check.id} was redefined`);
  }
  for (const old of before)
    if (!checks.some(({ id }) => id === old.id)) others.push(`check ${old.id} was removed`);
  const status = worstOf(checks);
  if (results.length === 0 && status === worstOf(before))
    return others.length === 0 ? undefined : { type: "changed", reason: joined(others) };

  const isCause = (check: Check): boolean => check.status === status && status !== "passing";
  const lasting = results.some(isCause) ? undefined : checks.find(isCause);
  const named = [...(lasting ? [lasting] : []), ...results].sort(worstFirst);
  const share = Math.floor(OUTPUT_CHARACTERS_MAX / named.filter(({ output }) => output).length);
  const clauses = named.map((check) => {
    const output = [...check.output]
      .slice(0, share)
      .join("")
      .replace(/[\t\n\r ]+$/, "");
    const verb = check === lasting ? "is still" : "is";
    return `check ${check.id} ${verb} ${check.status}${output && `: ${output}`}`;
  });
  return { type: status, reason: joined([...clauses, ...others]) };
}

function worstFirst(one: Check, other: Check): number {
  return CHECK_STATUSES.indexOf(other.status) - CHECK_STATUSES.indexOf(one.status);
}

function joined([first = "", ...rest]: readonly string[]): string {
  let text = first;
  for (const [at, clause] of rest.entries()) {
    const longer = `${text}; ${clause}`;
    if (longer.length > REASON_LENGTH_MAX) return `${text}; and ${rest.length - at} more`;
    text = longer;
  }
  return text;
}
