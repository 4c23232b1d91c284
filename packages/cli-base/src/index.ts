export {
  type ByteSink,
  type ByteSource,
  type CliCommand,
  type CommandContext,
  type CommandOptions,
  defineCommand,
  forDemos,
  warn,
} from "./command/command.ts";
export { commandNamed, defineCommandGroup } from "./command/command-group.ts";
export { commandFirst, withSubcommands } from "./command/command-words.ts";
export { completionCommand } from "./command/completion.ts";
export {
  EXIT_CODES,
  type Exit,
  ExitError,
  type ExitName,
  exitNameOf,
  isDiskFull,
  systemCode,
} from "./command/exit-codes.ts";
export { type CommandHelp, overviewText, usageText } from "./command/help-text.ts";
export { editDistance, nearestName } from "./command/nearest-name.ts";
export { deniedDirectory } from "./data-directory/denied-directory.ts";
export { directoryFailed, FIRST_NODE_SCHEMA, newClusterText } from "./data-directory/first-node.ts";
export { HELD_LEVELS } from "./data-directory/held-levels.ts";
export { inodesText, withInodes } from "./data-directory/inodes.ts";
export { isObject, jsonOf } from "./files/json-text.ts";
export {
  readSecretRing,
  readSmallFile,
  SECRET_SCHEMA,
  type SecretFlags,
  secretSourceOf,
} from "./files/secret-source.ts";
export { makeTemporaryFolder, withTemporaryFolder } from "./files/temporary-folder.ts";
export { readFailureText, readTextFile } from "./files/text-file.ts";
export {
  type DeclaredOption,
  declared,
  flagsOfTable,
  valuesOfTable,
} from "./options/declared-numbers.ts";
export { hasLostBytes } from "./options/given-text.ts";
export { parseTime, timeText } from "./options/given-time.ts";
export {
  describeSource,
  mergeLayers,
  type SettingsResult,
  type Sources,
  unwrap,
} from "./options/layers.ts";
export { type ParseResult, type ParserOptions, parseOptions } from "./options/option-parser.ts";
export { checkRules, rulesText, setOptions, withRules } from "./options/option-rules.ts";
export {
  type AnySchema,
  allowedText,
  type ChoiceListOption,
  defaultText,
  type FlagOption,
  type FlagsOf,
  type IntegerOption,
  isList,
  namesOf,
  type OptionGroup,
  type OptionSpec,
  type OptionValue,
  optionName,
  type PathOption,
  type RevisionOption,
  schemaOfGroups,
  type TableKeys,
  type TableListOption,
} from "./options/option-schema.ts";
export { controlProblem, parseValue } from "./options/parse-value.ts";
export {
  type Environment,
  levelOfRustLog,
  readEnvironment,
  unknownVariables,
  variableName,
  variableNames,
  withoutOwnVariables,
} from "./options/read-environment.ts";
export { FURTHER_KEYS, IMPLIED_KEYS, REFUSED_KEYS } from "./options/toml-keys.ts";
export { bytesOf, jsonText, keysText, print, printLines, shownValue } from "./output/print.ts";
export { type WriteOutput, withPrivateOutput, withReportOutput } from "./output/private-output.ts";
export { createProgressBar, type ProgressBar, withProgress } from "./output/progress-bar.ts";
export { tableText } from "./output/table-text.ts";
export { guardedErrors, guardedOutput } from "./output/terminal-text.ts";
