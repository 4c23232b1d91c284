/** What the tests in `e2e` need beyond `@caucus/cli/testing`. No release offers these names. */
export { clientOf } from "../src/commands/client/client-schema.ts";
export { commandLine } from "../src/commands/local/node-pid.ts";
export { acceptInvitation } from "../src/commands/secret/accept-invitation.ts";
export { BackupSchedule } from "../src/daemon/backup/backup-schedule.ts";
export { EXIT_CODES, type ExitName } from "../src/framework/command/exit-codes.ts";
export { parseOptions } from "../src/framework/command/option-parser.ts";
export { tuneCollector } from "../src/framework/garbage-collector.ts";
export { resolveAgentSettings } from "../src/options/member-settings.ts";
export { NODE_SCHEMA } from "../src/options/node-schema.ts";
export { CAUCUS_BIN, gone, isAlive, startCaucus } from "./caucus-process.ts";
export { type Ran, runCommand } from "./run-command.ts";
export { scratchFolder } from "./scratch-node.ts";
export { endpointsOf, waitersAre, withClient } from "./served-client.ts";
