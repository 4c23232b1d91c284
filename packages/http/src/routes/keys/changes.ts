/** The routes that tell when keys were changed, and by whom. */
import { changesSchema, revisionAtSchema } from "@caucus/api";
import type { Partially } from "@caucus/base";
import { toHave } from "@caucus/node";
import {
  type ChangesQuery,
  FIND_REVISION,
  LIST_CHANGES,
  may,
  type RevisionQuery,
  runTask,
} from "@caucus/node/internal";
import { invalid, quote, revisionOf } from "@caucus/server/internal/http";
import { timeoutOf } from "../../schemas/request-options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { selectedRange } from "../watch/watch-input.ts";
import { textOrBase64 } from "./record-json.ts";

export function registerChangeRoutes(app: TypedApp): void {
  app.get(
    "/api/changes",
    { access: "credential", schema: changesSchema },
    async ({ caller, query, ticket }) => {
      const range = selectedRange(query);
      const asked = {
        range,
        from: startOf(query.revision),
        until: revisionOf(query.until, "until"),
      };
      const options = { range, ticket, timeoutMs: timeoutOf(query.timeout_ms) };
      const { next, revisions, until } = await runTask(
        caller.keyValues,
        LIST_CHANGES,
        asked,
        options,
      );
      const seesUsers = may(caller, toHave("cluster:operate"));
      return {
        revisions: revisions.map(({ changes, dateMs, revision, user }) => ({
          revision,
          time_ms: dateMs || null,
          user: (seesUsers && user) || null,
          changes: changes.map(({ key, kind }) => {
            const { encoding, value } = textOrBase64(key);
            return { type: kind, key: value, key_encoding: encoding };
          }),
        })),
        until,
        next: next ? `${next.revision}.${next.part}` : null,
      };
    },
  );
  app.get(
    "/api/revision",
    { access: "credential", schema: revisionAtSchema },
    async ({ caller, query, ticket }) => {
      const options = { range: undefined, ticket, timeoutMs: timeoutOf(query.timeout_ms) };
      const found = await runTask(caller.keyValues, FIND_REVISION, revisionQueryOf(query), options);
      return { revision: found.revision, time_ms: found.dateMs };
    },
  );
}

function revisionQueryOf(query: Partially<Record<"from" | "time_ms", string>>): RevisionQuery {
  const [from, time] = [revisionOf(query.from, "from"), query.time_ms];
  if (from !== undefined && time === undefined) return { from };
  if (from !== undefined || time === undefined) throw invalid("give either time_ms or from");
  if (/^\d{1,15}$/.test(time)) return Number(time);
  throw invalid(`time_ms must be milliseconds since 1970, of up to 15 digits, not ${quote(time)}`);
}

function startOf(text: string | undefined): ChangesQuery["from"] {
  const [, whole = text, part = 0] = /^(\d+)\.(\d{1,9})$/.exec(text ?? "") ?? [];
  const revision = revisionOf(whole);
  return revision === undefined ? undefined : { revision, part: Number(part) };
}
