import type { CliCommand } from "./command/command.ts";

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
    load: async () => (await import("./demo/demo-command.ts")).DEMO_COMMAND,
  },
  { name: "node", load: loadNodeCommand },
  {
    name: "node log-level",
    load: async () => (await import("./node/log-level-command.ts")).LOG_LEVEL_COMMAND,
  },
  {
    name: "kv",
    load: async () => (await import("./client/kv-commands.ts")).KV_COMMAND,
  },
  {
    name: "lease",
    load: async () => (await import("./client/lease-commands.ts")).LEASE_COMMAND,
  },
  {
    name: "lock",
    load: async () => (await import("./client/lock-commands.ts")).LOCK_COMMAND,
  },
  {
    name: "elect",
    load: async () => (await import("./client/lock-commands.ts")).ELECT_COMMAND,
  },
  {
    name: "session",
    load: async () => (await import("./client/session-commands.ts")).SESSION_COMMAND,
  },
  {
    name: "export",
    load: async () => (await import("./export/export-command.ts")).EXPORT_COMMAND,
  },
  {
    name: "import",
    load: async () => (await import("./export/import-command.ts")).IMPORT_COMMAND,
  },
  {
    name: "members",
    load: async () => (await import("./client/members-command.ts")).MEMBERS_COMMAND,
  },
  {
    name: "status",
    load: async () => (await import("./client/status-command.ts")).STATUS_COMMAND,
  },
  {
    name: "doctor",
    load: async () => (await import("./doctor/doctor-command.ts")).DOCTOR_COMMAND,
  },
  {
    name: "cluster",
    load: async () => (await import("./cluster/cluster-command.ts")).CLUSTER_COMMAND,
  },
  {
    name: "secret",
    load: async () => (await import("./secret/secret-command.ts")).SECRET_COMMAND,
  },
  {
    name: "auth",
    load: async () => (await import("./auth/auth-command.ts")).AUTH_COMMAND,
  },
  {
    name: "audit",
    load: async () => (await import("./audit/audit-command.ts")).AUDIT_COMMAND,
  },
  {
    name: "profile",
    load: async () => (await import("./access/profile-commands.ts")).PROFILE_COMMAND,
  },
  {
    name: "invite",
    load: async () => (await import("./secret/invite-command.ts")).INVITE_COMMAND,
  },
  {
    name: "config",
    load: async () => (await import("./config/config-command.ts")).CONFIG_COMMAND,
  },
  {
    name: "backup",
    load: async () => (await import("./backup/backup-commands.ts")).BACKUP_COMMAND,
  },
  {
    name: "backup verify",
    load: async () => (await import("./backup/backup-commands.ts")).VERIFY_COMMAND,
  },
  {
    name: "backup show",
    load: async () => (await import("./backup/backup-commands.ts")).SHOW_COMMAND,
  },
  {
    name: "backup status",
    load: async () => (await import("./backup/backup-commands.ts")).BACKUP_STATUS_COMMAND,
  },
  {
    name: "restore",
    load: async () => (await import("./backup/restore-command.ts")).RESTORE_COMMAND,
  },
  {
    name: "recover",
    load: async () => (await import("./backup/recover-command.ts")).RECOVER_COMMAND,
  },
  {
    name: "rejoin",
    load: async () => (await import("./node/rejoin-command.ts")).REJOIN_COMMAND,
  },
  {
    name: "completion",
    load: async () =>
      (await import("./command/completion.ts")).completionCommand(() => loadAll(COMMANDS)),
  },
];

export function loadAll(sources: readonly CommandSource[]): Promise<readonly CliCommand[]> {
  return Promise.all(sources.map((source) => source.load()));
}

async function loadNodeCommand(): Promise<CliCommand> {
  // Check first: loading the modules below opens about a hundred files, and fails with an obscure
  // error if that is too many.
  (await import("./node/open-files.ts")).requireOpenFiles();
  // Load one after the other: Node.js opens all modules of a single import at the same time.
  await import("@caucus/node/state-machine");
  await import("@caucus/node");
  await import("@caucus/http");
  const { createNodeCommand } = await import("./node/node-command.ts");
  const { startMember } = await import("./node/start-member.ts");
  const { startAgent } = await import("./node/start-agent.ts");
  const { outlastingDisk } = await import("./node/lasting-member.ts");
  return createNodeCommand(outlastingDisk(startMember), startAgent);
}
