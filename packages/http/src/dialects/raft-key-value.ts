/**
 * `raft-key-value`, the key-value store in openraft's examples. Bodies are parsed as JSON whatever
 * their content type, answers are {"Ok":…} or {"Err":…}, and nodes are identified by their `--id`.
 * Served at the root and under its own prefix.
 */
import type { Consistency } from "@caucus/api";
import {
  addLearnerSchema,
  changeMembershipSchema,
  initSchema,
  linearizableReadSchema,
  listNodesSchema,
  metricsSchema,
  readSchema,
  type WrittenBody,
  writeSchema,
} from "@caucus/api/dialects/raft-key-value";
import { CaucusError } from "@caucus/base";
import type { MembershipResult } from "@caucus/node";
import {
  acceptAnyBodyAsJson,
  fastifyErrorCode,
  ON_KEY,
  ofNode,
  oldKeyBytes,
  plain,
  problemOfThrown,
  raftStatus,
  SMALL_BODY_BYTES,
} from "@caucus/server/http";
import type { FastifyReply, FastifyRequest } from "fastify";
import type { Dialect, RouteContext } from "../route-context.ts";
import { textOrBase64 } from "../routes/keys/record-json.ts";
import { readOptions, writeOptions } from "../schemas/request-options.ts";
import type { TypedApp } from "../schemas/schema-types.ts";
import { errorAnswer } from "./raft-key-value-error.ts";
import {
  checkInitBody,
  parseAddLearner,
  parseMembers,
  parseWrite,
} from "./raft-key-value-input.ts";
import { membershipSets, raftKeyValueMetrics } from "./raft-metrics.ts";

export const raftKeyValue: Dialect = {
  name: "raft-key-value",
  summary: "The key-value store of openraft's examples, and its administration",
  isOfGossip: false,
  register,
};

/**
 * Serves `/metrics` only under the prefix. At the root, that path combines the metrics of several
 * dialects.
 */
function register(app: TypedApp, context: RouteContext, prefix: string): void {
  acceptAnyBodyAsJson(app, context.config.slices);
  app.setErrorHandler((thrown, request, reply) => sendError(context, thrown, request, reply));
  // The schemas of bodies are only documentation. The parsers of this dialect validate those, because
  // they accept several spellings.
  const compile = app.validatorCompiler;
  app.setValidatorCompiler(
    (part) => (part.httpPart === "body" ? undefined : compile?.(part)) ?? (() => true),
  );
  registerKeyRoutes(app, context, prefix);
  registerMemberRoutes(app, context, prefix);
  if (prefix !== "") {
    app.get(`${prefix}/metrics`, ofNode("metrics", metricsSchema), async () => ({
      Ok: raftKeyValueMetrics(raftStatus(context.node)),
    }));
  }
}

function registerKeyRoutes(app: TypedApp, { config }: RouteContext, prefix: string): void {
  const writing = {
    ...ON_KEY,
    schema: writeSchema,
    bodyLimit: config.bodyLimitBytes,
  } as const;
  app.post(`${prefix}/write`, writing, async (request) => {
    const { command, echo } = parseWrite(request.body);
    const options = writeOptions(request, config);
    const { index, result, term } = await request.caller.keyValues.write(command, options);
    let data: WrittenBody["data"] = { value: echo };
    if (result.kind === "compare-and-set") {
      const { current } = result;
      data = { value: currentText(current?.value), version: current?.version ?? 0 };
    }
    return { Ok: { log_id: { term, index }, data, membership: null } };
  });

  const read = async (
    request: FastifyRequest,
    consistency: Consistency,
  ): Promise<{ Ok: string }> => {
    const key = oldKeyBytes(request.body, "the body");
    const options = readOptions(request, consistency);
    const { record } = await request.caller.keyValues.get(key, options);
    return { Ok: record === undefined ? "" : requireText(record.value) };
  };
  app.post(`${prefix}/read`, { ...ON_KEY, effect: "none", schema: readSchema }, (request) =>
    read(request, "local"),
  );
  app.post(
    `${prefix}/follower_read`,
    { ...ON_KEY, effect: "none", schema: linearizableReadSchema },
    (request) => read(request, "linearizable"),
  );
  app.post(
    `${prefix}/linearizable_read`,
    { ...ON_KEY, effect: "none", schema: linearizableReadSchema },
    (request) => read(request, "linearizable"),
  );
}

/** `raft-key-value` answers with text and has no way to mark a value that is not text. */
function requireText(bytes: Uint8Array): string {
  const { value, encoding } = textOrBase64(bytes);
  if (encoding === "utf-8") return value;
  throw new CaucusError(
    "unsupported",
    "the value is not UTF-8; GET /api/read returns it as base64",
  );
}

function currentText(bytes: Uint8Array | undefined): string | null {
  if (bytes === undefined) return null;
  const { value, encoding } = textOrBase64(bytes);
  return encoding === "utf-8" ? value : null;
}

function registerMemberRoutes(
  app: TypedApp,
  { administration, config, node }: RouteContext,
  prefix: string,
): void {
  const bodyLimit = Math.min(SMALL_BODY_BYTES, config.bodyLimitBytes);
  app.post(
    `${prefix}/init`,
    { ...ofNode("cluster:operate", initSchema), bodyLimit },
    async (request) => {
      checkInitBody(request.body, raftStatus(node).label);
      await administration.initialize();
      return { Ok: null };
    },
  );
  app.post(`${prefix}/add-learner`, plain("cluster:operate", addLearnerSchema), async (request) => {
    const { index, term } = await administration.addLearner(parseAddLearner(request.body));
    const membershipLogId = { term, index };
    // `addLearner` has waited for the learner to catch up, so the learner has all entries up to
    // this one.
    return { Ok: { membership_log_id: membershipLogId, matched: membershipLogId } };
  });
  app.post(
    `${prefix}/change-membership`,
    plain("cluster:operate", changeMembershipSchema),
    async ({ body, query }) => {
      // `raft-key-value` removes dropped voters from the cluster instead of keeping them as
      // learners.
      const request = { voters: parseMembers(body), force: query.force === "true" };
      return membershipBody(await administration.changeMembership(request));
    },
  );
  app.route({
    method: ["GET", "POST"],
    url: `${prefix}/list-nodes`,
    access: "cluster:view",
    kind: "plain",
    schema: listNodesSchema,
    handler: async () => ({
      Ok: Object.fromEntries(
        administration.knownNodes().map(({ label, address }) => [String(label), address]),
      ),
    }),
  });
}

function membershipBody({ index, term, configuration }: MembershipResult): {
  readonly Ok: WrittenBody;
} {
  return {
    Ok: {
      log_id: { term, index },
      data: { value: null },
      membership: membershipSets(configuration),
    },
  };
}

function sendError(
  { node }: RouteContext,
  thrown: unknown,
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply {
  const code = fastifyErrorCode(thrown);
  if (code !== undefined) {
    const problem = problemOfThrown(thrown, request.routeOptions.bodyLimit);
    const details = { code, message: problem.detail };
    return reply.code(problem.status).send({ Err: { InvalidRequest: details } });
  }
  const error = CaucusError.from(thrown);
  const { status, body } = errorAnswer(error, labelsIn(request), node.status());
  return reply.code(status).send(body);
}

/** The ids of the nodes in a membership request. Parses the body again. */
function labelsIn({ body, routeOptions }: FastifyRequest): readonly number[] {
  const { url = "" } = routeOptions;
  try {
    if (url.endsWith("/add-learner")) return [parseAddLearner(body).label];
    return url.endsWith("/change-membership") ? parseMembers(body) : [];
  } catch {
    // The request has failed because its body is invalid, so its ids are not known.
    return [];
  }
}
