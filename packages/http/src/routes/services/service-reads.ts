/** The list of services, and the instances of one. Both can wait for a change. */
import { listServicesSchema, SERVICE_PAGE_MAX, showServiceSchema } from "@caucus/api";
import { compareTexts, searchForm } from "@caucus/base";
import {
  addressOf,
  foldCase,
  type ServiceEntry,
  type ServiceView,
  type Topic,
} from "@caucus/registry";
import { invalid, OF_REGISTRY, quote } from "@caucus/server/http";
import type { FastifyReply } from "fastify";
import type { RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { waitOf } from "../keys/long-poll.ts";
import { from, Reading, type Steps, tagFilter } from "./reading.ts";
import { instanceBody, serviceBody } from "./service-bodies.ts";

/** Gossip changes what is available without raising an index, perhaps between two reads. */
const CUT_OFF_WAIT_MS_MAX = 1_000;

interface WaitQuery {
  readonly index?: string | undefined;
  readonly wait?: string | undefined;
  readonly available?: string | undefined;
}

type Wait = (
  reading: Reading,
  topic: Topic,
  query: WaitQuery,
  reply: FastifyReply,
) => Promise<void>;

export function registerServiceReads(app: TypedApp, context: RouteContext): void {
  const { config } = context;
  const wait = longPolls(context);
  app.get(
    "/api/services",
    { ...OF_REGISTRY, kind: "wait", schema: listServicesSchema },
    async (request, reply) => {
      const { query } = request;
      const [after, prefix] = [foldCase(query.after ?? ""), foldCase(query.prefix ?? "")];
      const limit = Number(query.limit ?? SERVICE_PAGE_MAX);
      const search = searchForm(query.search ?? "");
      const reading = new Reading(request, config);
      await reading.begin(query);
      await wait(reading, "health", query, reply);
      const { registry } = reading;
      const catalog = registry.catalog();
      // What changes while the page is made has a higher index, so the next wait ends at once.
      const head = { index: catalog.head.healthIndex, cut_off: registry.isCutOff };
      const isReached = (name: string): boolean =>
        compareTexts(name, after) > 0 && compareTexts(name, prefix) >= 0;
      const hasHidden = query.hidden === "true";
      const names = hasHidden ? catalog.allServiceNames() : catalog.serviceNames();
      function* steps(): Steps {
        for (const name of from(names, isReached)) {
          if (!name.startsWith(prefix)) return;
          const view = reading.sees(name) ? reading.view(name) : undefined;
          const isListed =
            view !== undefined &&
            (view.entries.length > 0 || (hasHidden && view.hidden.length > 0));
          yield isListed ? yield* listedText(view, search) : undefined;
        }
      }
      const page = { field: "services", head: () => head, limit };
      return reading.sendPage(reply, page, steps());
    },
  );

  app.get(
    "/api/services/:name",
    { ...OF_REGISTRY, kind: "wait", schema: showServiceSchema },
    async (request, reply) => {
      const { params, query } = request;
      const [limit, hasTags] = [Number(query.limit ?? SERVICE_PAGE_MAX), tagFilter(query.tag)];
      const isReached = afterInstance(query.after);
      if (query.available === "true" && query.hidden === "true")
        throw invalid("available and hidden can't both be true: no hidden instance is available");
      const reading = new Reading(request, config, [params.name]);
      await reading.begin(query);
      await wait(reading, { service: params.name }, query, reply);
      const { registry } = reading;
      const view = registry.catalog().service(params.name);
      const all = query.hidden === "true" ? view.hidden : view.entries;
      const entries = query.available === "true" ? registry.available(params.name) : all;
      const head = { ...serviceBody(view), cut_off: registry.isCutOff };
      function* steps(): Steps {
        for (const entry of from(entries, isReached)) {
          yield hasTags(entry)
            ? JSON.stringify(instanceBody(entry, query.compact === "true"))
            : undefined;
        }
      }
      const page = { field: "instances", head: () => head, limit };
      return reading.sendPage(reply, page, steps());
    },
  );
}

/** Undefined if the search does not find it. Each instance is a step, since a service may have very many. */
function* listedText(view: ServiceView, search: string): Generator<undefined, string | undefined> {
  if (search === "") return JSON.stringify(serviceBody(view));
  let isFound = false;
  for (const texts of textsOf(view)) {
    const forms = texts.map(searchForm);
    if (forms.includes(search)) return JSON.stringify({ ...serviceBody(view), exact: true });
    isFound ||= forms.some((form) => form.includes(search));
    yield undefined;
  }
  return isFound ? JSON.stringify({ ...serviceBody(view), exact: false }) : undefined;
}

function* textsOf(view: ServiceView): Generator<readonly string[], void> {
  yield [view.name];
  for (const entries of [view.entries, view.hidden]) {
    for (const entry of entries) {
      const [{ id, node, port, tags }, host] = [entry.instance, addressOf(entry)];
      const texts = [id, node, host, `${host}:${port}`, ...tags];
      if (host.includes(":")) texts.push(`[${host}]:${port}`);
      yield texts;
    }
  }
}

function afterInstance(after: string | undefined): (entry: ServiceEntry) => boolean {
  if (after === undefined) return () => true;
  const [, node, id = ""] = /^([^/]+)\/(.+)$/s.exec(after) ?? [];
  if (node === undefined) throw invalid(`after must be NODE/ID, not ${quote(after)}`);
  const folded = foldCase(node);
  return ({ instance }) =>
    (compareTexts(instance.node, folded) || compareTexts(instance.id, id)) > 0;
}

/** A wait also ends when the node is cut off or no longer is, when it stops, and when its client goes. */
function longPolls({ server }: RouteContext): Wait {
  return async (reading, topic, { available, index, wait }, reply) => {
    if (index === undefined && wait === undefined) return;
    if (index === undefined) throw invalid("wait needs index, which is that of the last answer");
    const { waitMs } = waitOf({ wait }) ?? {};
    if (waitMs === undefined) throw invalid("index needs wait, such as wait=30s");
    const { registry } = reading;
    const isShort = available === "true" && registry.isCutOff;
    const limitMs = isShort ? Math.min(waitMs, CUT_OFF_WAIT_MS_MAX) : waitMs;
    const rules = { waitMs: limitMs, consistency: "local", followsRegistry: true } as const;
    await server.waits.run(reply, rules, (signal) =>
      registry.wait(topic, Number(index), limitMs, signal),
    );
    await reading.judge();
  };
}
