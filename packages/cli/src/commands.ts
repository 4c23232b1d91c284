import { type CliCommand, completionCommand } from "@caucus/cli-base";

/** A command whose modules are loaded on demand, because most runs need only one command. */
export interface CommandSource {
  /** One word, or two if the first is a command of its own, which need not be loaded then. */
  readonly name: string;
  load(): Promise<CliCommand>;
}

/** In the order of `caucus help`. */
export const COMMANDS: readonly CommandSource[] = [
  source("demo", () => import("./commands/demo/demo-command.ts"), "DEMO_COMMAND"),
  { name: "node", load: loadNodeCommand },
  source(
    "node log-level",
    () => import("./commands/node/log-level-command.ts"),
    "LOG_LEVEL_COMMAND",
  ),
  source("kv", () => import("./commands/keys/kv-commands.ts"), "KV_COMMAND"),
  source("lease", () => import("./commands/locks/lease-commands.ts"), "LEASE_COMMAND"),
  source("lock", () => import("./commands/locks/lock-commands.ts"), "LOCK_COMMAND"),
  source("elect", () => import("./commands/locks/lock-commands.ts"), "ELECT_COMMAND"),
  source("session", () => import("./commands/locks/session-commands.ts"), "SESSION_COMMAND"),
  source("service", () => import("./commands/services/service-command.ts"), "SERVICE_COMMAND"),
  source("export", () => import("./commands/export/export-command.ts"), "EXPORT_COMMAND"),
  source("import", () => import("./commands/export/import-command.ts"), "IMPORT_COMMAND"),
  source("members", () => import("./commands/cluster/members-command.ts"), "MEMBERS_COMMAND"),
  source("status", () => import("./commands/cluster/status-command.ts"), "STATUS_COMMAND"),
  source("top", () => import("./commands/cluster/load-commands.ts"), "TOP_COMMAND"),
  source("throttle", () => import("./commands/cluster/throttle-commands.ts"), "THROTTLE_COMMAND"),
  source("doctor", () => import("./commands/doctor/doctor-command.ts"), "DOCTOR_COMMAND"),
  source("cluster", () => import("./commands/cluster/admin-commands.ts"), "CLUSTER_COMMAND"),
  source("secret", () => import("./commands/secret/secret-command.ts"), "SECRET_COMMAND"),
  source("auth", () => import("./commands/auth/auth-command.ts"), "AUTH_COMMAND"),
  source("audit", () => import("./commands/audit/audit-command.ts"), "AUDIT_COMMAND"),
  source("profile", () => import("./commands/auth/profile-commands.ts"), "PROFILE_COMMAND"),
  source("invite", () => import("./commands/secret/invite-command.ts"), "INVITE_COMMAND"),
  source("config", () => import("./commands/node/config-command.ts"), "CONFIG_COMMAND"),
  source("backup", () => import("./commands/backup/backup-commands.ts"), "BACKUP_COMMAND"),
  source("backup verify", () => import("./commands/backup/backup-commands.ts"), "VERIFY_COMMAND"),
  source("backup show", () => import("./commands/backup/backup-commands.ts"), "SHOW_COMMAND"),
  source(
    "backup status",
    () => import("./commands/backup/backup-commands.ts"),
    "BACKUP_STATUS_COMMAND",
  ),
  source("restore", () => import("./commands/backup/restore-command.ts"), "RESTORE_COMMAND"),
  source("recover", () => import("./commands/backup/recover-command.ts"), "RECOVER_COMMAND"),
  source("rejoin", () => import("./commands/node/rejoin-command.ts"), "REJOIN_COMMAND"),
  { name: "completion", load: async () => completionCommand(() => loadAll(COMMANDS)) },
];

export function loadAll(sources: readonly CommandSource[]): Promise<readonly CliCommand[]> {
  return Promise.all(sources.map((source) => source.load()));
}

function source<Exported extends string>(
  name: string,
  module: () => Promise<NoInfer<Record<Exported, CliCommand>>>,
  exported: Exported,
): CommandSource {
  return { name, load: async () => (await module())[exported] };
}

async function loadNodeCommand(): Promise<CliCommand> {
  // Check first: loading the modules below opens about a hundred files, and fails with an obscure
  // error if that is too many.
  (await import("@caucus/daemon/machine")).requireOpenFiles();
  // Load one after the other: Node.js opens all modules of a single import at the same time.
  await import("@caucus/node/state-machine");
  await import("@caucus/node");
  await import("@caucus/http");
  const daemon = await import("@caucus/daemon");
  const { createNodeCommand, startAgent, startMember, supervisingDisk } = daemon;
  return createNodeCommand(supervisingDisk(startMember), startAgent);
}
