/** The routes through which agents take part in the registry. Members answer them. */

import {
  registryCommandSchema,
  registryFeedSchema,
  registryGrantsSchema,
  registryIndexSchema,
  registryPresenceSchema,
} from "@caucus/api";
import { AGENT_TOKEN_HEADER, may, toHave } from "@caucus/node";
import { FEED_PAGE, probingNodeOf, type RegistryCommand, undatedRows } from "@caucus/registry";
import { Call } from "@caucus/server";
import { sourceOf } from "@caucus/server/http";
import type { FastifyRequest } from "fastify";
import { callOf } from "../../auth/calls.ts";
import { cursorIn, readsDates } from "../../relay/agent-calls.ts";
import type { RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { waitOf } from "../keys/long-poll.ts";

const COMMAND_BYTES_MAX: number = 512 * 1_024;
const access = "registry:node";
/** The commands that carry heartbeats and the results of checks. */
const REPORTS: readonly string[] = ["set-check", "report-checks"];
const RELAYED = { relayed: "json" } as const;
const FOR_CLIENTS = { access: "credential", api: "both", config: RELAYED } as const;

export function registerAgentRoutes(app: TypedApp, context: RouteContext): void {
  const { config } = context;
  const [dated, undated] = [new WeakMap<object, string>(), new WeakMap<object, string>()];
  app.get(
    "/api/registry/feed",
    { access, kind: "wait", schema: registryFeedSchema },
    async ({ caller, headers, query }) => {
      const { feed } = sourceOf(config);
      const known = query.rights_version === undefined ? undefined : Number(query.rights_version);
      const read = await feed.read(cursorIn(query.cursor), waitOf(query)?.waitMs ?? 0, known);
      // The right may have ended during the wait.
      await caller.require([toHave(access)]);
      const encoded = readsDates(headers) ? dated : undated;
      const page = encoded.getOrInsertComputed(read, () => {
        const rows = encoded === dated ? read.rows : undatedRows(read.rows);
        return Buffer.from(FEED_PAGE.encode({ ...read, rows })).toString("base64");
      });
      return { cluster: feed.cluster(), page, rights_version: feed.rightsVersion };
    },
  );
  app.get(
    "/api/registry/index",
    { access, kind: "plain", config: RELAYED, schema: registryIndexSchema },
    async () => ({
      index: await sourceOf(config).feed.latestIndex(),
    }),
  );
  app.post(
    "/api/registry/presence",
    { access, kind: "renewal", config: RELAYED, schema: registryPresenceSchema },
    async ({ body, caller }) => {
      const { feed, link } = sourceOf(config);
      feed.cluster();
      if (body.node !== undefined) await caller.require([{ kind: "node", node: body.node }]);
      return { index: await link.renew(body.node) };
    },
  );
  app.post(
    "/api/registry/commands",
    {
      ...FOR_CLIENTS,
      kind: "renewal",
      schema: registryCommandSchema,
      bodyLimit: COMMAND_BYTES_MAX,
    },
    async (request) => {
      const { body, caller } = request;
      const source = sourceOf(config);
      const command = source.commandIn(Buffer.from(body.command, "base64"));
      await judgeRemoteChecks(request, command, context);
      // H241: a client's registration is throttled as it would be at a member.
      if (!REPORTS.includes(command.kind) && !may(caller, toHave(access))) {
        await new Promise<void>((resolve, reject) =>
          context.server.admission.throttle(request.context, (refusal) =>
            refusal ? reject(refusal) : resolve(),
          ),
        );
      }
      return { index: await source.userOf(caller).write(command) };
    },
  );
  app.get(
    "/api/registry/grants",
    { ...FOR_CLIENTS, kind: "auth", schema: registryGrantsSchema },
    async ({ caller, query: { role } }) => {
      const source = sourceOf(config);
      await caller.require(role === undefined ? [] : [toHave(access)]);
      const { expiresInMs = null, grants, user } = source.grantsOf(caller);
      const { discover, register } = role === undefined ? grants : source.grantsOfRole(role);
      const rights_version = source.feed.rightsVersion;
      const acl =
        role === undefined && grants.acl ? { id: grants.acl.id, rules: grants.acl.rules } : null;
      return { user, register, discover, acl, expires_in_ms: expiresInMs, rights_version };
    },
  );
}

// H106: any client can call the route for agents' commands, and so pass by the agent that judges its checks.

/** Rejects if a token of Consul makes a node run a check, with neither an agent nor the right to that node. */
async function judgeRemoteChecks(
  request: FastifyRequest,
  command: RegistryCommand,
  { server }: RouteContext,
): Promise<void> {
  const node = probingNodeOf(command);
  if (node === undefined || request.caller.principal?.kind !== "acl") return;
  const bearer = String(request.headers[AGENT_TOKEN_HEADER] ?? "");
  const ofAgent = new Call({ ...callOf(request).arrival, bearer });
  if (await server.hasRight(ofAgent, "registry:node")) return;
  await request.caller.require([
    { kind: "any", acl: [{ resource: "node", access: "write", node }] },
  ]);
}
