/** Arguments that are valid, but that other tools, and so most users, mean differently. */
import { CaucusError, printable, shellWord } from "@caucus/base";
import { ExitError, type FlagOption } from "@caucus/cli-base";
import type { Client, ListOptions } from "@caucus/client";

/** The option `literal` of a command that takes a prefix. */
export const LITERAL_PREFIX: FlagOption = {
  type: "flag",
  settableBy: "flag",
  doc: "Accepts a * in the prefix as an ordinary character, even if nothing begins with that prefix.",
};

interface LiteralFlags {
  readonly literal: boolean;
}

/**
 * Call this once it is known that nothing begins with `prefix`. Throws if that has a `*`. `lister` is a
 * command that takes a prefix as its last word, and only reads.
 */
export function refuseWildcard(
  prefix: string,
  { literal }: LiteralFlags,
  lister = "caucus kv list --keys-only --",
): void {
  if (literal || !prefix.includes("*")) return;
  const head = prefix.slice(0, prefix.indexOf("*"));
  const shorter = head === "" ? "leave it out" : `did you mean ${JSON.stringify(head)}?`;
  // If anything follows the *, what precedes it covers more than was asked for.
  const remedy = /^\*+$/.test(prefix.slice(head.length))
    ? shorter
    : `to find the names that match, filter what ${lister} ${shellWord(head)} prints`;
  throw new ExitError(
    "usage",
    printable(
      `nothing was found that begins with ${JSON.stringify(prefix)}, and a prefix has no wildcards; ${remedy} (--literal takes the * as an ordinary character)`,
    ),
  );
}

/** The same before a command acts. It asks the cluster only about a prefix that has a `*`. */
export async function checkPrefix(
  client: Pick<Client, "list">,
  prefix: string,
  flags: LiteralFlags,
  options: Pick<ListOptions, "consistency" | "revision"> = {},
): Promise<void> {
  if (flags.literal || !prefix.includes("*")) return;
  try {
    const { entries } = await client.list(prefix, { ...options, limit: 1, keysOnly: true });
    if (entries.length > 0) return;
  } catch (thrown) {
    // A user may be allowed to change what it can't read, and then nothing shows that it is wrong.
    if (CaucusError.from(thrown).code === "permission_denied") return;
    throw thrown;
  }
  refuseWildcard(prefix, flags);
}
