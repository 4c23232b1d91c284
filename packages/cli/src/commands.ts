import type { CliCommand } from "./framework/command/command.ts";

/** A command whose modules are loaded on demand, because most runs need only one command. */
export interface CommandSource {
  /** One word, or two if the first is a command of its own, which need not be loaded then. */
  readonly name: string;
  load(): Promise<CliCommand>;
}

/** In the order of `caucus help`. */
export const COMMANDS: readonly CommandSource[] = [
  {
    name: "demo",
    load: async () => (await import("./commands/demo/demo-command.ts")).DEMO_COMMAND,
  },
  { name: "node", load: loadNodeCommand },
  {
    name: "node log-level",
    load: async () => (await import("./commands/node/log-level-command.ts")).LOG_LEVEL_COMMAND,
  },
  {
    name: "kv",
    load: async () => (await import("./commands/keys/kv-commands.ts")).KV_COMMAND,
  },
  {
    name: "lease",
    load: async () => (await import("./commands/locks/lease-commands.ts")).LEASE_COMMAND,
  },
  {
    name: "lock",
    load: async () => (await import("./commands/locks/lock-commands.ts")).LOCK_COMMAND,
  },
  {
    name: "elect",
    load: async () => (await import("./commands/locks/lock-commands.ts")).ELECT_COMMAND,
  },
  {
    name: "session",
    load: async () => (await import("./commands/locks/session-commands.ts")).SESSION_COMMAND,
  },
  {
    name: "export",
    load: async () => (await import("./commands/export/export-command.ts")).EXPORT_COMMAND,
  },
  {
    name: "import",
    load: async () => (await import("./commands/export/import-command.ts")).IMPORT_COMMAND,
  },
  {
    name: "members",
    load: async () => (await import("./commands/cluster/members-command.ts")).MEMBERS_COMMAND,
  },
  {
    name: "status",
    load: async () => (await import("./commands/cluster/status-command.ts")).STATUS_COMMAND,
  },
  {
    name: "doctor",
    load: async () => (await import("./commands/doctor/doctor-command.ts")).DOCTOR_COMMAND,
  },
  {
    name: "cluster",
    load: async () => (await import("./commands/cluster/admin-commands.ts")).CLUSTER_COMMAND,
  },
  {
    name: "secret",
    load: async () => (await import("./commands/secret/secret-command.ts")).SECRET_COMMAND,
  },
  {
    name: "auth",
    load: async () => (await import("./commands/auth/auth-command.ts")).AUTH_COMMAND,
  },
  {
    name: "audit",
    load: async () => (await import("./commands/audit/audit-command.ts")).AUDIT_COMMAND,
  },
  {
    name: "profile",
    load: async () => (await import("./commands/auth/profile-commands.ts")).PROFILE_COMMAND,
  },
  {
    name: "invite",
    load: async () => (await import("./commands/secret/invite-command.ts")).INVITE_COMMAND,
  },
  {
    name: "config",
    load: async () => (await import("./commands/node/config-command.ts")).CONFIG_COMMAND,
  },
  {
    name: "backup",
    load: async () => (await import("./commands/backup/backup-commands.ts")).BACKUP_COMMAND,
  },
  {
    name: "backup verify",
    load: async () => (await import("./commands/backup/backup-commands.ts")).VERIFY_COMMAND,
  },
  {
    name: "backup show",
    load: async () => (await import("./commands/backup/backup-commands.ts")).SHOW_COMMAND,
  },
  {
    name: "backup status",
    load: async () => (await import("./commands/backup/backup-commands.ts")).BACKUP_STATUS_COMMAND,
  },
  {
    name: "restore",
    load: async () => (await import("./commands/backup/restore-command.ts")).RESTORE_COMMAND,
  },
  {
    name: "recover",
    load: async () => (await import("./commands/backup/recover-command.ts")).RECOVER_COMMAND,
  },
  {
    name: "rejoin",
    load: async () => (await import("./commands/node/rejoin-command.ts")).REJOIN_COMMAND,
  },
  {
    name: "completion",
    load: async () =>
      (await import("./framework/command/completion.ts")).completionCommand(() =>
        loadAll(COMMANDS),
      ),
  },
];

export function loadAll(sources: readonly CommandSource[]): Promise<readonly CliCommand[]> {
  return Promise.all(sources.map((source) => source.load()));
}

async function loadNodeCommand(): Promise<CliCommand> {
  // Check first: loading the modules below opens about a hundred files, and fails with an obscure
  // error if that is too many.
  (await import("./daemon/open-files.ts")).requireOpenFiles();
  // Load one after the other: Node.js opens all modules of a single import at the same time.
  await import("@caucus/node/state-machine");
  await import("@caucus/node");
  await import("@caucus/http");
  const { createNodeCommand } = await import("./commands/node/node-command.ts");
  const { startMember } = await import("./daemon/start-member.ts");
  const { startAgent } = await import("./daemon/start-agent.ts");
  const { supervisingDisk } = await import("./daemon/disk-supervisor.ts");
  return createNodeCommand(supervisingDisk(startMember), startAgent);
}
