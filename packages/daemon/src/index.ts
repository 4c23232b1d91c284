export { acceptInvitation } from "./accept-invitation.ts";
export { BackupSchedule } from "./backup/backup-schedule.ts";
export { supervisingDisk } from "./disk-supervisor.ts";
export { createNodeCommand } from "./node-command.ts";
export { refuseTwoDirectories } from "./options/two-directories.ts";
export { startAgent } from "./start-agent.ts";
export { startMember } from "./start-member.ts";
export { SecurityFiles, startSecurity } from "./start-security.ts";
