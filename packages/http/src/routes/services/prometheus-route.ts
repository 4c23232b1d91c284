import { Readable } from "node:stream";
import { prometheusTargetsSchema } from "@caucus/api";
import { type Address, formatAddress } from "@caucus/base";
import { foldCase, placeOf, type ServiceEntry } from "@caucus/registry";
import { OF_REGISTRY } from "@caucus/server/http";
import type { FastifyReply } from "fastify";
import type { HttpServerConfig } from "../../options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { JSON_TYPE, namesOf, Reading, type Steps, tagFilter } from "./reading.ts";

const PIECE_LENGTH: number = 16 * 1_024;
const LABEL = "__meta_caucus_";

/** Prometheus knows no pages, so the list is made as it is read. If that fails, it keeps its last one. */
export function registerPrometheusRoute(app: TypedApp, config: HttpServerConfig): void {
  const options = { ...OF_REGISTRY, schema: prometheusTargetsSchema };
  app.get("/api/registry/prometheus", options, async (request, reply) => {
    const { available, service, tag } = request.query;
    const [named, hasTags] = [namesOf(service), tagFilter(tag)];
    const reading = new Reading(request, config, named);
    await reading.judge();
    const catalog = reading.registry.catalog();
    function* steps(): Steps {
      for (const name of named.length > 0 ? named : catalog.serviceNames()) {
        yield undefined;
        if (!reading.sees(name)) continue;
        for (const entry of reading.entries(name, available === "true")) {
          const place = hasTags(entry) && reading.sees(name) ? placeOf(entry) : undefined;
          yield place?.port ? groupText(entry, place) : undefined;
        }
      }
    }
    const body = Readable.from(pieces(reading, steps()), { highWaterMark: 1 });
    return (reply as FastifyReply).type(JSON_TYPE).send(body);
  });
}

async function* pieces(reading: Reading, steps: Steps): AsyncGenerator<string> {
  let before = "[";
  for (let isOver = false; !isOver; ) {
    const { isDone, texts } = await reading.turn(steps, Number.POSITIVE_INFINITY, PIECE_LENGTH);
    isOver = isDone;
    if (texts.length === 0) continue;
    yield before + texts.join();
    before = ",";
  }
  yield before === "[" ? "[]" : "]";
}

function groupText(entry: ServiceEntry, place: Address): string {
  const { instance, node, status } = entry;
  const labels: Record<string, string> = {
    [`${LABEL}service`]: foldCase(instance.service),
    [`${LABEL}id`]: instance.id,
    [`${LABEL}node`]: node.name,
    [`${LABEL}status`]: status,
    [`${LABEL}tags`]: `,${instance.tags.join()},`,
  };
  // The names of labels can't have hyphens.
  for (const [key, value] of instance.meta)
    labels[`${LABEL}meta_${key.replaceAll("-", "_")}`] = value;
  for (const [key, value] of node.meta)
    labels[`${LABEL}node_meta_${key.replaceAll("-", "_")}`] = value;
  return JSON.stringify({ targets: [formatAddress(place)], labels });
}
