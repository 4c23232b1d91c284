/** K145: whoever went on naming a deleted role would get the rights of a new role with its name. */
import type { Steps } from "@caucus/base";
import type { RecordIn } from "../../model/auth-command.ts";
import { authKey } from "../../model/key-layout.ts";
import { AUTH_RECORD } from "../../wire/auth-codec.ts";
import type { PendingState } from "../pending-state.ts";
import { listAuthRecords, readRole } from "./auth-records.ts";

const PAGE_RECORDS = 250;
/** What one record counts in a step, in `heldBytes`. */
const RECORD_WORK = 512;

/** Takes the roles that don't exist from all tokens and users. The caller raises the version of rights. */
export function* dropMissingRoles(state: PendingState): Steps<void> {
  const known = new Map<string, boolean>();
  const exists = (role: string): boolean => {
    if (!known.has(role)) known.set(role, readRole(state, role) !== undefined);
    return known.get(role) === true;
  };
  for (const table of ["token", "user"] as const) {
    for (let after: string | undefined = ""; after !== undefined; ) {
      const page: readonly RecordIn<typeof table>[] = listAuthRecords(
        state,
        table,
        after,
        PAGE_RECORDS,
      );
      for (const record of page) {
        const roles = record.roles.filter(exists);
        if (roles.length < record.roles.length)
          state.put(authKey(table, record.name), AUTH_RECORD.encode({ ...record, roles }));
      }
      after = page[PAGE_RECORDS - 1]?.name;
      yield page.length * RECORD_WORK;
    }
  }
}
