/** What our own tests need beyond `@caucus/cli/testing`. No release offers these names. */

export { EXIT_CODES, type ExitName, parseOptions } from "@caucus/cli-base/internal";
export { clientOf } from "@caucus/cli-base/internal/client";
export { tuneCollector } from "@caucus/cli-base/internal/process";
export { acceptInvitation, BackupSchedule } from "@caucus/daemon/internal";
export { NODE_SCHEMA, resolveAgentSettings } from "@caucus/daemon/internal/options";
export { commandLine } from "../src/commands/local/node-pid.ts";
export { CAUCUS_BIN, gone, isAlive, startCaucus } from "./caucus-process.ts";
export { type Lags, setDelays, setLags } from "./machine-faults.ts";
export {
  buildRelease,
  LAST_RELEASE,
  programOf,
  RELEASES,
  type Release,
  whyMissing,
} from "./releases.ts";
export { type Ran, runCommand } from "./run-command.ts";
export { scratchFolder } from "./scratch-node.ts";
export { endpointsOf, waitersAre, withClient } from "./served-client.ts";
