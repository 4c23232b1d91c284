/** The routes that tell when keys were changed, and by whom. */
import { changesSchema, revisionAtSchema } from "@caucus/api";
import { type ChangesQuery, FIND_REVISION, LIST_CHANGES, may, toHave } from "@caucus/node";
import { ON_KEY, plain, revisionOf } from "@caucus/server/http";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { selectedRange } from "../watch/watch-input.ts";
import { textOrBase64 } from "./record-json.ts";

export function registerChangeRoutes(app: TypedApp): void {
  app.get(
    "/api/changes",
    { ...ON_KEY, schema: changesSchema },
    async ({ caller, context, query }) => {
      const range = selectedRange(query);
      const asked = {
        range,
        from: startOf(query.revision),
        until: revisionOf(query.until, "until"),
      };
      const options = { range, ...context.options };
      const { next, revisions, until } = await caller.keyValues.runTask(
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
    plain("credential", revisionAtSchema),
    async ({ caller, context, query }) => {
      const asked = { dateMs: Number(query.time_ms), from: revisionOf(query.from, "from") };
      const options = { range: undefined, ...context.options };
      const found = await caller.keyValues.runTask(FIND_REVISION, asked, options);
      return { revision: found.revision, time_ms: found.dateMs };
    },
  );
}

function startOf(text: string | undefined): ChangesQuery["from"] {
  const [, whole = text, part = 0] = /^(\d+)\.(\d{1,9})$/.exec(text ?? "") ?? [];
  const revision = revisionOf(whole);
  return revision === undefined ? undefined : { revision, part: Number(part) };
}
