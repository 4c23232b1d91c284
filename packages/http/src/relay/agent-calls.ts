/** The calls that an agent without gossip makes on its relay in its own name (docs/wire/relay.md). */
import { FLEET_FEED } from "@caucus/agent";
import { KNOWN_LEVEL_HEADER, toHave } from "@caucus/node";
import { encodeSharedPage, FEED_CURSOR, FEED_START, STATE_LEVEL } from "@caucus/registry";
import { invalid, type RelayedRoute, raftStatus, sendThrown, sourceOf } from "@caucus/server/http";
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteOptions } from "fastify";
import type { HttpServerConfig } from "../options.ts";

/** For how long the list of members in the pages of the feed may be out of date. */
const LISTING_MS = 1_000;

const refuse: RelayedRoute["refuse"] = (thrown, reply) =>
  sendThrown(reply.request as FastifyRequest, reply as FastifyReply, thrown);

/** Serves a route of our own API whose handler uses only what a relayed request has, and returns JSON. */
export function jsonCall(
  app: FastifyInstance,
  { handler, method, schema, url }: RouteOptions,
): RelayedRoute {
  const checked = (name: string, ofPart: unknown): ((value: unknown) => unknown) => {
    const isValid = app.validatorCompiler?.({ schema: ofPart ?? {}, method: String(method), url });
    return (value) => {
      if (isValid?.(value) === true) return value;
      throw invalid(`the ${name} must fit the schema of ${method} ${url} in GET /spec`);
    };
  };
  const [body, query] = [checked("body", schema?.body), checked("query", schema?.querystring)];
  return {
    headers: [],
    readBody: schema?.body === undefined ? undefined : (bytes) => body(jsonIn(bytes)),
    async handle(request, reply) {
      query(request.query);
      const answer = await handler.call(app, request as FastifyRequest, reply as FastifyReply);
      return reply.send(JSON.stringify(answer));
    },
    refuse,
  };
}

export function fleetFeedCall(config: HttpServerConfig): RelayedRoute {
  let [listing, listedMs] = ["", Number.NEGATIVE_INFINITY];
  const members = (): string => {
    if (performance.now() - listedMs < LISTING_MS) return listing;
    const { peers } = raftStatus(config.service);
    listing = peers.map(({ member }) => `${member.label}=${member.apiAddress}`).join();
    listedMs = performance.now();
    return listing;
  };
  return {
    headers: [],
    readBody: undefined,
    async handle({ caller, context, headers, query }, reply) {
      const { cluster, cursor, rights_version, wait } = query as Record<string, string | undefined>;
      const { feed, fleetFeed } = sourceOf(config);
      const page = await fleetFeed.read({
        connection: context.connection,
        cursor: cluster === feed.cluster() ? cursorIn(cursor) : FEED_START,
        readsDates: readsDates(headers),
        rightsVersion: Number(rights_version) || 0,
        waitMs: Math.min(Number(/^\d+/.exec(String(wait)) ?? 0), FLEET_FEED.waitMsMax),
        onClose: (closed) => context.onClose(closed),
      });
      // The right may have ended during the wait.
      await caller.require([toHave("registry:node")]);
      reply
        .header(FLEET_FEED.rightsHeader, feed.rightsVersion)
        .header(FLEET_FEED.membersHeader, members());
      const { buffer, byteOffset, length } = encodeSharedPage(page);
      return reply.send(Buffer.from(buffer, byteOffset, length));
    },
    refuse,
  };
}

export function cursorIn(text: string | undefined): typeof FEED_START {
  try {
    return text === undefined ? FEED_START : FEED_CURSOR.decode(Buffer.from(text, "base64url"));
  } catch {
    throw invalid("cursor must be that of a page");
  }
}

/** V35: no state level waits for agents, and an older one would refuse every page with a date in it. */
export function readsDates(headers: FastifyRequest["headers"]): boolean {
  return Number(headers[KNOWN_LEVEL_HEADER]) >= STATE_LEVEL.datedChecks;
}

function jsonIn(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString());
  } catch {
    throw invalid("the body must be JSON");
  }
}
