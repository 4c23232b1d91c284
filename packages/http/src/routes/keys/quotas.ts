/** The routes for the quotas of prefixes. They need no secret. */
import { type FromSchema, listQuotasSchema, setQuotaSchema } from "@caucus/api";
import type { Quota } from "@caucus/node";
import { plain, rangeOf } from "@caucus/server/http";
import type { TypedApp } from "../../schemas/schema-types.ts";

export function registerQuotaRoutes(app: TypedApp): void {
  app.get("/api/quotas", plain("cluster:view", listQuotasSchema), async ({ caller, context }) =>
    quotasBody(await caller.keyValues.quotas(context.options)),
  );
  app.put("/api/quotas", plain("cluster:operate", setQuotaSchema), async (request) => {
    const { body, caller, context } = request;
    const { bytes_max: bytesMax = 0, keys_max: keysMax = 0 } = body;
    const prefix = rangeOf(body.prefix, undefined).from;
    const options = context.options;
    // Each entry counts some of the keys that exist already.
    for (let isCounted = false; !isCounted; ) {
      const { result } = await caller.keyValues.write(
        { kind: "set-quota", prefix, bytesMax, keysMax },
        options,
      );
      isCounted = result.kind === "done" && result.count === 0;
    }
    return quotasBody(await caller.keyValues.quotas({ consistency: "local" }));
  });
}

function quotasBody(quotas: readonly Quota[]): FromSchema<(typeof listQuotasSchema.response)[200]> {
  return {
    quotas: quotas.map(({ bytes, bytesMax, keys, keysMax, prefix, uncountedFrom }) => ({
      prefix: Buffer.from(prefix).toString(),
      bytes_max: bytesMax,
      keys_max: keysMax,
      bytes,
      keys,
      is_counted: uncountedFrom === undefined,
    })),
  };
}
