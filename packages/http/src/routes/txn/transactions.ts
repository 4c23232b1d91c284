/** Transactions, and the sessions that make a retried write count once. */

import { closeSessionSchema, openSessionSchema, type TxnBody, txnSchema } from "@caucus/api";
import { assert } from "@caucus/base";
import { SESSION_TTL_MS, SESSION_WINDOW, type Txn } from "@caucus/node";
import { plain, positiveInteger, sendPieces } from "@caucus/server/http";
import type { RouteContext } from "../../route-context.ts";
import { writeOptions } from "../../schemas/request-options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { toTransact } from "./transaction-input.ts";
import { answerOfTransact, formOf, heldBytesOf } from "./transaction-output.ts";

export function registerTransactionRoutes(app: TypedApp, context: RouteContext): void {
  const { config } = context;
  app.post(
    "/api/txn",
    { access: "credential", kind: "plain", schema: txnSchema, bodyLimit: config.bodyLimitBytes },
    async (request, reply) => {
      // Transactions within others have the schema of the body.
      const validate = request.getValidationFunction("body");
      assert(validate !== undefined, "the route has a schema for its body");
      const check = (body: object): body is TxnBody => validate(body);
      const command = toTransact(request.body, { check, errors: () => validate.errors ?? [] });
      request.context.key = firstKeyOf(command);
      const options = Object.assign(writeOptions(request, config), { formOf });
      const result = await request.caller.keyValues.transact(command, options);
      reply.type("application/json; charset=utf-8");
      return sendPieces(
        reply as never,
        answerOfTransact(result),
        heldBytesOf(result.results),
      ) as never;
    },
  );
  app.post("/api/sessions", plain("credential", openSessionSchema), async (request) => {
    const options = writeOptions(request, config);
    const { result } = await request.caller.keyValues.write({ kind: "open-session" }, options);
    assert(result.kind === "session", "opening a session must return one");
    return { session: result.session, ttl_ms: SESSION_TTL_MS, window: SESSION_WINDOW };
  });
  app.delete("/api/sessions/:session", plain("credential", closeSessionSchema), async (request) => {
    const session = positiveInteger("session", request.params.session);
    const { result } = await request.caller.keyValues.write(
      { kind: "close-session", session },
      writeOptions(request, config),
    );
    return { closed: result.kind === "done" && result.count === 1 };
  });
}

function firstKeyOf({ conditions, success }: Txn): Uint8Array | undefined {
  const first = success[0] ?? conditions[0];
  if (first === undefined || "success" in first) return first && firstKeyOf(first);
  const keys = "keys" in first ? first.keys : first;
  return "key" in keys ? keys.key : keys.from;
}
