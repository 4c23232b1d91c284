/** E19: a move is whole, or it fails. Every import and export passes what it would lose through here. */
import { printable } from "@caucus/base";
import { type ChoiceListOption, ExitError } from "@caucus/cli-base";

const KINDS = ["keys", "flags", "access", "services", "later-writes", "unverified"] as const;

export type LossKind = (typeof KINDS)[number];
export type Losses = { readonly [Kind in LossKind]?: readonly string[] };

/** It names kinds, so that whoever accepts one loss does not also accept a writer that was forgotten. */
export const ACCEPT_LOSSES_OPTION: ChoiceListOption = {
  type: "choice-list",
  choices: KINDS,
  default: [],
  settableBy: "flag",
  doc: "Accepts these kinds of losses. Otherwise a move that would lose data or lock users out lists its losses with their kinds, and exits with 11.",
};

export interface LossFlags {
  readonly acceptLosses: readonly string[];
}

export function hasLosses(losses: Losses): boolean {
  return refusedKinds(losses, { acceptLosses: [] }).length > 0;
}

export function refusedKinds(losses: Losses, { acceptLosses }: LossFlags): readonly LossKind[] {
  return KINDS.filter((kind) => losses[kind]?.length && !acceptLosses.includes(kind));
}

/** @throws ExitError `conditionFailed`, unless all are accepted. `outcome` says what is left behind. */
export function refuseLosses(
  losses: Losses,
  flags: LossFlags,
  outcome = "Nothing was saved",
): void {
  const refused = refusedKinds(losses, flags);
  if (refused.length === 0) return;
  const needed = KINDS.filter(
    (kind) => refused.includes(kind) || flags.acceptLosses.includes(kind),
  );
  const lines = [
    "the move would not be whole:",
    ...linesOf(losses, refused).map((line) => `  ${line}`),
    `${outcome}. Remove the causes, or accept these losses with --accept-losses ${needed.join(",")}`,
  ];
  throw new ExitError("conditionFailed", lines.join("\n"));
}

/** What a report says of the losses that were accepted. */
export function acceptedLines(losses: Losses, { acceptLosses }: LossFlags): readonly string[] {
  const accepted = KINDS.filter((kind) => acceptLosses.includes(kind));
  return linesOf(losses, accepted).map((line) => `LOSS ACCEPTED, ${line}.`);
}

function linesOf(losses: Losses, kinds: readonly LossKind[]): readonly string[] {
  return kinds.flatMap((kind) => (losses[kind] ?? []).map((text) => printable(`${kind}: ${text}`)));
}
