/** The routes for the quotas of prefixes. They need no secret. */
import { type FromSchema, listQuotasSchema, patchQuotaSchema, setQuotaSchema } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import type { Quota } from "@caucus/node";
import { plain, rangeOf } from "@caucus/server/http";
import type { FastifyRequest } from "fastify";
import type { TypedApp } from "../../schemas/schema-types.ts";

type QuotasBody = FromSchema<(typeof listQuotasSchema.response)[200]>;

export function registerQuotaRoutes(app: TypedApp): void {
  const access = "cluster:operate";
  app.get("/api/quotas", plain("cluster:view", listQuotasSchema), async ({ caller, context }) =>
    quotasBody(await caller.keyValues.quotas(context.options)),
  );
  app.put("/api/quotas", plain(access, setQuotaSchema), (request) =>
    setQuota(request, { bytes_max: 0, keys_max: 0, ...request.body }),
  );
  app.patch("/api/quotas", plain(access, patchQuotaSchema), async (request) => {
    const { body, caller, context } = request;
    try {
      return await setQuota(request, body);
    } catch (thrown) {
      if (CaucusError.from(thrown).reason !== "state_level") throw thrown;
      // Below state level 16, an entry must name both limits.
      const { quotas } = quotasBody(await caller.keyValues.quotas(context.options));
      const { bytes_max = 0, keys_max = 0 } = quotas.find((one) => one.prefix === body.prefix) ?? {};
      return await setQuota(request, { bytes_max, keys_max, ...body });
    }
  });
}

async function setQuota(
  { caller, context }: Pick<FastifyRequest, "caller" | "context">,
  body: FromSchema<typeof setQuotaSchema.body>,
): Promise<QuotasBody> {
  const { bytes_max: bytesMax, keys_max: keysMax } = body;
  const prefix = rangeOf(body.prefix, undefined).from;
  // Each entry counts some of the keys that exist already.
  for (let isCounted = false; !isCounted; ) {
    const { result } = await caller.keyValues.write(
      { kind: "set-quota", prefix, bytesMax, keysMax },
      context.options,
    );
    isCounted = result.kind === "done" && result.count === 0;
  }
  return quotasBody(await caller.keyValues.quotas({ consistency: "local" }));
}

function quotasBody(quotas: readonly Quota[]): QuotasBody {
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
