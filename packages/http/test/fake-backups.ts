import { Readable } from "node:stream";
import { type Backups, NO_BACKUPS, type OpenBackup } from "@caucus/node";

/** Every backup is a few bytes, unless `backup` says otherwise. */
export function fakeBackups(backup: Partial<OpenBackup> = {}): Backups {
  const manifest = {
    ...{ cluster: "c".repeat(32), label: 1, version: "1.2.3", createdAtMs: 1, isLocal: false },
    ...{ completeUntilMs: 1, revision: 1, index: 1, term: 1, stateLevel: 6 },
  };
  let status = NO_BACKUPS;
  return {
    open: async () => ({
      manifest,
      bytes: Readable.from([Buffer.from("all")]),
      close() {},
      ...backup,
    }),
    dateMs: () => 5_000,
    status: () => status,
    async changeStatus(change) {
      status = { ...status, ...change(status) };
      return true;
    },
  };
}
