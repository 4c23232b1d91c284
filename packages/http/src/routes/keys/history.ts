/** The routes that compact the history of the keys and say how much of it is kept. */

import {
  compactHistorySchema,
  type HistoryBody,
  retentionSchema,
  setRetentionSchema,
} from "@caucus/api";
import { DEFAULT_RETENTION, type HistoryReading } from "@caucus/node";
import { plain } from "@caucus/server/http";
import type { RouteContext } from "../../route-context.ts";
import { writeOptions } from "../../schemas/request-options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";

export function registerHistoryRoutes(app: TypedApp, { config }: RouteContext): void {
  app.get("/api/kv/retention", plain("credential", retentionSchema), async ({ caller, context }) =>
    historyBody(await caller.keyValues.history(context.options)),
  );
  app.put("/api/kv/retention", plain("cluster:operate", setRetentionSchema), async (request) => {
    const { body } = request;
    const limits = {
      revisionsMax: body.revisions_max,
      ageMaxMs: body.age_max_ms,
      bytesMax: body.bytes_max,
    };
    const { keyValues } = request.caller;
    const options = writeOptions(request, config);
    if (needsBaseline(await keyValues.history(request.context.options), limits.ageMaxMs)) {
      const unnumbered = { ...options, session: undefined };
      // It differs from the default, but does no harm if the next write fails.
      const ageMaxMs = limits.ageMaxMs === undefined ? 0 : limits.ageMaxMs + 1;
      const baseline = { revisionsMax: undefined, ageMaxMs, bytesMax: undefined };
      await keyValues.write({ kind: "set-retention", ...baseline }, unnumbered);
    }
    await keyValues.write({ kind: "set-retention", ...limits }, options);
    // Whoever applied the write, this node has applied it too.
    return historyBody(await keyValues.history({ consistency: "local" }));
  });
  app.post("/api/kv/compact", plain("history:compact", compactHistorySchema), async (request) => {
    const { revision } = request.body;
    const { result } = await request.caller.keyValues.write(
      { kind: "compact", revision },
      writeOptions(request, config),
    );
    return { revision: result.revision, oldest_revision: revision };
  });
}

/**
 * K180: until a policy is stored, apply starts from the default of an hour, and stores nothing that equals
 * it. So a choice of that hour, or a change that should leave the age unlimited, needs a stored policy first.
 */
function needsBaseline(
  { isDefault, isFallback, policy }: HistoryReading,
  ageMaxMs: number | undefined,
): boolean {
  if (isDefault !== true) return false;
  if (ageMaxMs !== undefined) return ageMaxMs === DEFAULT_RETENTION.ageMaxMs;
  // What is stored must not depend on how full the disks are at this moment.
  return policy.ageMaxMs === 0 || isFallback === true;
}

function historyBody({ policy, ...history }: HistoryReading): HistoryBody {
  return {
    revisions_max: policy.revisionsMax,
    age_max_ms: policy.ageMaxMs,
    bytes_max: policy.bytesMax,
    revision: history.revision,
    oldest_revision: history.oldestRevision,
    history_revisions: history.revisions,
    history_bytes: history.bytes,
    ...(history.isFallback && { fallback: true }),
  };
}
