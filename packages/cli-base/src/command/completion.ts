/** `caucus completion`: scripts for shells, written from the same schemas as the help texts. */

import { optionName } from "../options/option-schema.ts";
import { type CliCommand, defineCommand } from "./command.ts";
import { ExitError } from "./exit-codes.ts";
import type { CommandHelp } from "./help-text.ts";

/**
 * Patterns for the words before the cursor, each followed by a space, and what may come next. The
 * first one that matches counts. If it offers nothing, the shell completes names of files.
 */
type Rules = readonly (readonly [pattern: string, words: readonly string[]])[];

const SCRIPTS: Readonly<Record<string, (rules: Rules) => string>> = {
  bash: (rules) => `_caucus() {
  local offered
  case "\${COMP_WORDS[*]:1:COMP_CWORD-1} " in
${cases(rules)}
  esac
  COMPREPLY=($(compgen -W "$offered" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _caucus caucus
`,
  zsh: (rules) => `_caucus() {
  local offered
  case "\${words[2,CURRENT-1]} " in
${cases(rules)}
  esac
  compadd -- \${=offered} || _files
}
compdef _caucus caucus
`,
  fish: (rules) => `function __caucus_offered
  set -l words (commandline -opc)
  set -e words[1]
  set -l offered
  switch "$words "
${rules.map(([pattern, words]) => `    case '${pattern}'; set offered ${words.join(" ")}`).join("\n")}
  end
  set -q offered[1]; and printf '%s\\n' $offered; or __fish_complete_path (commandline -ct)
end
complete -c caucus -f -a '(__caucus_offered)'
`,
};

const SHELLS = Object.keys(SCRIPTS);

export function completionCommand(commands: () => Promise<readonly CommandHelp[]>): CliCommand {
  return defineCommand({
    name: "completion",
    summary: "prints a script with which a shell completes commands and options",
    about: [
      "For bash, add this to ~/.bashrc: source <(caucus completion bash)",
      "For zsh, add this to ~/.zshrc, after compinit: source <(caucus completion zsh)",
      "For fish, run: caucus completion fish > ~/.config/fish/completions/caucus.fish",
    ],
    positionals: [{ name: "SHELL", doc: `One of ${SHELLS.join(", ")}.` }],
    schema: {},
    async run(_flags, { stdout }, [shell = ""]) {
      const script = SHELLS.includes(shell) ? SCRIPTS[shell] : undefined;
      if (script === undefined) {
        const message = `SHELL must be one of ${SHELLS.join(", ")}, not ${JSON.stringify(shell)}`;
        throw new ExitError("usage", message);
      }
      const all = await commands();
      const names = all.map(({ name }) => name).filter((name) => !name.includes(" "));
      const first: Rules = [
        [" ", [...names, "help"]],
        ["help ", names],
        ["completion ", SHELLS],
        ["* -- *", []],
      ];
      // The rules of `node log-level` must come before those of `node`.
      stdout.write(script([...first, ...all.toReversed().flatMap(rulesOf)]));
      return "ok";
    },
  });
}

function rulesOf({ name, schema, subcommands }: CommandHelp): Rules {
  if (subcommands.length > 0) {
    const words = subcommands.map((command) => command.name.slice(name.length + 1));
    return [[`${name} `, words], ...subcommands.flatMap(rulesOf)];
  }
  const values: Rules = Object.entries(schema)
    .filter(([, spec]) => spec.type !== "flag")
    .map(([field, spec]) => [
      `${name} *--${optionName(field)} `,
      "choices" in spec ? spec.choices : [],
    ]);
  const fields = Object.keys(schema).filter(
    (field) => !["environment", "file"].includes(schema[field]?.settableBy ?? ""),
  );
  const flags = [...fields, "help"].map((field) => `--${optionName(field)}`);
  return [...values, [`${name} *`, flags]];
}

function cases(rules: Rules): string {
  return rules
    .map(
      ([pattern, words]) =>
        `    ${pattern.replaceAll(" ", "\\ ")}) offered='${words.join(" ")}' ;;`,
    )
    .join("\n");
}
