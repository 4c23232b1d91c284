import { serviceHistorySchema } from "@caucus/api";
import { foldCase, type RegistryEvent } from "@caucus/registry";
import { plain, positiveInteger, sourceOf } from "@caucus/server/http";
import type { HttpServerConfig } from "../../options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { visibleOn } from "./node-routes.ts";
import { Reading, type Steps } from "./reading.ts";

const USUAL_LIMIT = 100;

/** Only members have the events, so an agent passes this route on. */
export function registerHistoryRoute(app: TypedApp, config: HttpServerConfig): void {
  const options = plain("credential", serviceHistorySchema);
  app.get("/api/registry/history", options, async (request, reply) => {
    const { before, node, service } = request.query;
    const limit = Number(request.query.limit ?? USUAL_LIMIT);
    const end = before === undefined ? Number.POSITIVE_INFINITY : positiveInteger("before", before);
    const reading = new Reading(request, config, service === undefined ? [] : [service]);
    await reading.begin(request.query);
    const entries =
      service === undefined ? [] : reading.registry.catalog().service(service).entries;
    const hosts = new Set(entries.map(({ instance }) => instance.node));
    const events = await sourceOf(config).history(service, (name) => hosts.has(name));
    await reading.judge();
    function* steps(): Steps {
      // A client sees the events of those nodes that have or had an instance which it sees.
      const seesNode = new Map<string, boolean>();
      for (const event of reading.sees("") ? [] : events) {
        if (event.id !== "" && reading.sees(event.service)) seesNode.set(event.node, true);
        yield undefined;
      }
      const isVisible = (event: RegistryEvent): boolean => {
        if (event.id !== "" || reading.sees("")) return reading.sees(event.service);
        const sees = seesNode.get(event.node) ?? visibleOn(reading, event.node) !== undefined;
        seesNode.set(event.node, sees);
        return sees;
      };
      for (const event of events) {
        const isWanted = event.index < end && event.node === foldCase(node ?? event.node);
        yield isWanted && isVisible(event) ? eventText(event) : undefined;
      }
    }
    return reading.sendPage(reply, { field: "events", head: () => ({}), limit }, steps());
  });
}

function eventText({ atMs, id, index, node, reason, service, type }: RegistryEvent): string {
  const subject = { node, service: service || null, id: id || null };
  return JSON.stringify({ index, at_ms: atMs, type, ...subject, reason });
}
