import type { CliCommand } from "../../framework/command/command.ts";
import { defineCommandGroup } from "../../framework/command/command-group.ts";
import { LOCAL_COMMANDS } from "../local/local-commands.ts";
import { ADMIN_COMMANDS } from "./admin-commands.ts";

export const CLUSTER_COMMAND: CliCommand = defineCommandGroup({
  name: "cluster",
  summary: "runs nodes from a directory of configuration files; changes the members of a cluster",
  about: [
    "start, stop, restart, status, logs, test and clean work on nodes on this machine: one per configuration file conf/NAME.toml, with logs/NAME.log and logs/NAME.pid. The other commands work on any running cluster, through any of its nodes.",
  ],
  commands: [...LOCAL_COMMANDS, ...ADMIN_COMMANDS],
});
