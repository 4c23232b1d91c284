/** The routes for locks and for elections, which differ only in that a leader can proclaim. */
import {
  acquireSchema,
  type LockKind,
  proclaimSchema,
  releaseSchema,
  showLockSchema,
} from "@caucus/api";
import { claimRange } from "@caucus/node";
import type { LockRequest, Server } from "@caucus/server";
import {
  invalid,
  leaseId,
  lockBytes,
  ON_KEY,
  positiveInteger,
  prefers,
  problemOfThrown,
} from "@caucus/server/http";
import type { FastifyReply, FastifyRequest } from "fastify";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { longPoll, waitOf } from "../keys/long-poll.ts";
import { textOrBase64 } from "../keys/record-json.ts";
import { beginStream } from "../watch/event-stream.ts";
import { watchText } from "../watch/watch-text.ts";
import { acquireOf, claimBody, claimValue } from "./claim-body.ts";

export function registerLockRoutes(app: TypedApp, server: Server): void {
  for (const kind of ["locks", "elections"] as const) {
    registerAcquire(app, kind, server.locks);
    registerShow(app, kind, server);
    app.delete(
      `/api/${kind}/:name`,
      { ...ON_KEY, schema: releaseSchema(kind) },
      async ({ caller, context, params, query }) => {
        const claim = {
          lock: lockBytes(params.name),
          token: positiveInteger("token", query.token),
        };
        const { result } = await caller.keyValues.write(
          { kind: "release-lock", ...claim, lease: leaseId(query.lease, "lease") },
          context.options,
        );
        return { revision: result.revision };
      },
    );
  }
  app.put(
    "/api/elections/:name",
    { ...ON_KEY, schema: proclaimSchema },
    async ({ body, caller, context, params, query }) => {
      const claim = { lock: lockBytes(params.name), token: positiveInteger("token", query.token) };
      const { result } = await caller.keyValues.write(
        { kind: "proclaim", ...claim, value: claimValue(body.value) },
        context.options,
      );
      return { revision: result.revision };
    },
  );
}

function registerAcquire(app: TypedApp, kind: LockKind, locks: Server["locks"]): void {
  const options = {
    ...ON_KEY,
    kind: "wait",
    schema: acquireSchema(kind),
    preValidation: requireLease,
  } as const;
  app.post(`/api/${kind}/:name`, options, async (request, reply) => {
    const { body, caller, context, headers, params, query } = request;
    const isStream = prefers(headers.accept, "text/event-stream", "application/json");
    const waitMs = waitOf(query)?.waitMs;
    const command = acquireOf({ ...body, ...params }, isStream || waitMs !== undefined);
    const { timeoutMs } = context.options;
    const wanted = {
      caller,
      command,
      context,
      waitMs,
      gone: context.signal,
      timeoutMs,
    };
    if (isStream) return streamClaim(reply, locks, wanted);
    const claim = await locks.acquire({ ...wanted, queued: () => {} });
    reply.type("application/json");
    return claimBody(command, claim);
  });
}

/** The schema would only say that a field is missing. */
async function requireLease({ body }: FastifyRequest): Promise<void> {
  if (typeof body === "object" && body !== null && "lease" in body) return;
  throw invalid(
    "lease is missing; without one, a holder that dies would keep the lock for ever. Get one with " +
      'POST /api/leases, send its id as {"lease":"ID"}, and renew it with POST /api/leases/ID/keep-alive',
  );
}

/** The stream begins with its first message, so that an early failure has an error status. */
async function streamClaim(
  reply: FastifyReply,
  locks: Server["locks"],
  request: Omit<LockRequest, "queued">,
): Promise<FastifyReply> {
  const { raw } = reply;
  const send = (name: string, data: object): void => {
    if (!raw.headersSent) beginStream(reply);
    raw.write(watchText({ name, data }).event);
  };
  try {
    const held = await locks.acquire({
      ...request,
      queued(claim) {
        if (!raw.writableNeedDrain) send("queued", claimBody(request.command, claim));
      },
    });
    send("acquired", claimBody(request.command, held));
  } catch (thrown) {
    if (!raw.headersSent) throw thrown;
    send("error", problemOfThrown(thrown, 0));
  }
  raw.end();
  return reply;
}

function registerShow(app: TypedApp, kind: LockKind, server: Server): void {
  app.get(
    `/api/${kind}/:name`,
    { ...ON_KEY, kind: "wait", schema: showLockSchema(kind) },
    async (request, reply) => {
      const { caller, context, params, query } = request;
      const lock = lockBytes(params.name);
      const { options } = context;
      const wait = waitOf(query);
      if (wait !== undefined) {
        const revision = wait.revision ?? (await caller.keyValues.getLock(lock, options)).revision;
        await longPoll(server, reply, claimRange(lock), { ...wait, revision });
      }
      const { holder, ...rest } = await caller.keyValues.getLock(lock, options);
      if (holder === undefined) return { holder: null, ...rest };
      const { createRevision: token, lease, value } = holder.record;
      const key = Buffer.from(holder.key).toString();
      return { holder: { key, lease: lease.toString(), token, ...textOrBase64(value) }, ...rest };
    },
  );
}
