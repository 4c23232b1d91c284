/** `@caucus/node/backup`: saves and reads backups, without loading the code of a member. */
export { copyBackup, saveBackup } from "./backup/backup-file.ts";
export { type BackupSummary, readBackup, readManifest } from "./backup/read-backup.ts";
