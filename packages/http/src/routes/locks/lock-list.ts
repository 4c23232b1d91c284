import { listLocksSchema } from "@caucus/api";
import { invalid } from "@caucus/server/internal/http";
import { timeoutOptions } from "../../schemas/request-options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { listLimit } from "../keys/json-keys.ts";
import { textOrBase64 } from "../keys/record-json.ts";

export function registerLockList(app: TypedApp): void {
  app.get(
    "/api/locks",
    { access: "leases:manage", schema: listLocksSchema },
    async ({ caller, query }) => {
      const { after = "", limit, timeout_ms } = query;
      if (!/^[\w-]{0,5464}$/.test(after)) throw invalid("after must be the next of a page");
      const from = Buffer.from(after, "base64url");
      const listing = await caller.leases.listLocks(
        from,
        listLimit(limit),
        timeoutOptions(timeout_ms),
      );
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
