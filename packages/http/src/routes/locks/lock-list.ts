import { LIST_LIMIT_DEFAULT, listLocksSchema } from "@caucus/api";
import { invalid, plain } from "@caucus/server/http";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { textOrBase64 } from "../keys/record-json.ts";

export function registerLockList(app: TypedApp): void {
  app.get(
    "/api/locks",
    plain("leases:manage", listLocksSchema),
    async ({ caller, context, query }) => {
      const { after = "", limit } = query;
      if (!/^[\w-]{0,5464}$/.test(after)) throw invalid("after must be the next of a page");
      const from = Buffer.from(after, "base64url");
      const listing = await caller.leases.listLocks(from, Number(limit ?? LIST_LIMIT_DEFAULT), {
        ...context.options,
        ofSessions: query.of === "sessions",
      });
      const locks = listing.locks.map(({ lease, lock, waiters }) => {
        const { encoding, value } = textOrBase64(lock);
        return { name: value, name_encoding: encoding, lease: String(lease), waiters };
      });
      return {
        locks,
        next: listing.next === undefined ? null : Buffer.from(listing.next).toString("base64url"),
      };
    },
  );
}
