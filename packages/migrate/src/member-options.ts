/** The options with which the members of an imported cluster refuse whom its source did. */
import { printable } from "@caucus/base";

export interface MemberOption {
  readonly flags: string;
  /** Says what its placeholders stand for, or why it is needed. */
  readonly legend?: string;
}

export interface Guards {
  readonly options: readonly MemberOption[];
  readonly differences: readonly string[];
  /** The reasons to refuse a client that the source does not tell, each with what to do about it. */
  readonly unknown: readonly string[];
}

export const SECRET_OPTION: MemberOption = {
  flags: "--secret-file SECRET",
  legend: "`caucus secret create > SECRET` makes the secret, which all members share.",
};

/** A member without the hold of the import would raise the level at once. */
export function withHold<Given extends Guards>(guards: Given, level: number | undefined): Given {
  if (level === undefined) return guards;
  return { ...guards, options: [...guards.options, { flags: `--hold-state-level ${level}` }] };
}

/** Empty, or with a space in front. */
export function flagsText({ options }: Guards): string {
  return options.map(({ flags }) => ` ${flags}`).join("");
}

export function legendLines({ options }: Guards): readonly string[] {
  return options.flatMap(({ legend }) => (legend === undefined ? [] : printable(legend)));
}

export function noteLines({ differences, unknown }: Guards): readonly string[] {
  return [
    ...differences.map((what) => printable(`Differs: ${what}.`)),
    ...unknown.map((what) => printable(`Not known: ${what}.`)),
  ];
}

/** What a dry run says in place of the commands. */
export function neededLines(guards: Guards): readonly string[] {
  if (guards.options.length === 0) return [];
  return [`Its members will need:${flagsText(guards)}`, ...legendLines(guards)];
}
