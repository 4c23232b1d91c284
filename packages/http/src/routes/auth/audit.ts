import { auditHeadsSchema } from "@caucus/api";
import { hasRaft } from "@caucus/server";
import { plain } from "@caucus/server/http";
import type { HttpServerConfig } from "../../options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";

/** There is one for each member that ever kept a log. */
const HEADS_MAX = 10_000;

export function registerAuditRoutes(app: TypedApp, { access, service }: HttpServerConfig): void {
  app.get("/api/audit/heads", plain("cluster:view", auditHeadsSchema), async () => {
    if (access === undefined || !hasRaft(service)) return { heads: [] };
    await access.catchUp();
    const { members } = service.status().configuration;
    const heads = access
      .list("audit-head", "", HEADS_MAX)
      .map(({ hash, name, prunedThrough, sequence }) => ({
        member: name,
        node_id: members.find(({ key }) => key === name)?.label ?? null,
        pruned_through: prunedThrough,
        seq: sequence,
        hash,
      }));
    return { heads };
  });
}
