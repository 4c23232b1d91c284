import { watchServicesSchema } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import { isDismissal } from "@caucus/server";
import { OF_REGISTRY } from "@caucus/server/http";
import type { RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { beginStream } from "../watch/event-stream.ts";
import { answerFailure, RECONNECT_MS } from "../watch/watch.ts";
import { openingText } from "../watch/watch-text.ts";
import { namesOf, Reading } from "./reading.ts";
import { ServiceWatch } from "./service-watch.ts";

const WATCHES_MAX = 1_000;

export function registerServiceWatch(app: TypedApp, { config, server }: RouteContext): void {
  const open = new Set<ServiceWatch>();
  const unsubscribe = config.registry?.registry.subscribe((change) => {
    for (const watch of open) watch.notice(change);
  });
  server.stopping.addEventListener("abort", () => unsubscribe?.());
  app.route({
    ...OF_REGISTRY,
    kind: "stream",
    method: "GET",
    url: "/api/registry/watch",
    schema: watchServicesSchema,
    exposeHeadRoute: false,
    errorHandler: (thrown, request, reply) => answerFailure(thrown, request, reply),
    handler: async (request, reply) => {
      const { caller, context, query } = request;
      const { compact, instances = "none" } = query;
      const names = namesOf(query.service);
      const reading = new Reading(request, config, names);
      await reading.judge();
      reading.registry.catalog();
      // H94: the client may have gone meanwhile.
      if (!context.isOpen) return reply.hijack();
      if (open.size >= WATCHES_MAX) {
        throw CaucusError.overloaded(`${WATCHES_MAX} watches of services are open`);
      }
      const release = caller.countStream();
      const wanted = { names, instances, isCompact: compact === "true" };
      const watch = new ServiceWatch(reading, wanted, reply.raw, context.reservation("events"));
      beginStream(reply);
      open.add(watch);
      server.admission.countAsWatch(context);
      context.onClose(() => {
        open.delete(watch);
        release?.();
        watch.end();
      });
      reply.raw.write(openingText(RECONNECT_MS, undefined));
      watch.start();
      context.onEnd((error) => watch.end(isDismissal(error) ? undefined : error));
      return reply;
    },
  });
}
