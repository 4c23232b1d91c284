/** `GET /v1/health/…`: instances with their checks, as far as those are committed. */
import { compareTexts } from "@caucus/base";
import type { Instance, RegistryNode } from "@caucus/registry";
import { invalid, quote } from "@caucus/server/http";
import type { ConsulContext, ConsulRoutes } from "../calls/routes.ts";
import {
  CHECK_SHAPE,
  type CheckBody,
  HEALTH_SHAPE,
  healthBody,
  instanceChecks,
  nodeChecks,
} from "./records.ts";
import {
  addRead,
  chosenEntries,
  chosenNodes,
  indexOfNode,
  listOf,
  namedNode,
  type Scene,
} from "./registry-reads.ts";

const STATES: readonly string[] = ["any", "passing", "warning", "critical"];

export function registerHealthReads(routes: ConsulRoutes, context: ConsulContext): void {
  addRead(routes, context, "health/service/*", {
    of: "service",
    takes: ["passing", "tag", "node-meta", "near"],
    shape: HEALTH_SHAPE,
    write(scene) {
      const isChoosy = scene.query.boolean("passing");
      return listOf(scene, chosenEntries(scene), (entry) =>
        isChoosy && entry.status !== "passing" ? [] : [healthBody(entry, scene.query.datacenter)],
      );
    },
  });
  addRead(routes, context, "health/checks/*", {
    of: "service",
    takes: ["node-meta", "near"],
    shape: CHECK_SHAPE,
    write: (scene) =>
      listOf(scene, chosenEntries(scene), ({ instance, node }) => instanceChecks(instance, node)),
  });
  addRead(routes, context, "health/node/*", {
    of: "node",
    takes: [],
    shape: CHECK_SHAPE,
    topic: "health",
    indexOf: indexOfNode,
    write(scene) {
      const node = namedNode(scene);
      return listOf(scene, holdersOn(scene, node === undefined ? [] : [node]), checksOf);
    },
  });
  addRead(routes, context, "health/state/*", {
    of: "state",
    takes: ["node-meta", "near"],
    shape: CHECK_SHAPE,
    topic: "health",
    write(scene) {
      const { name } = scene;
      if (!STATES.includes(name)) {
        throw invalid(`the state must be one of ${STATES.join(", ")}, not ${quote(name)}`);
      }
      return listOf(scene, holdersOn(scene, chosenNodes(scene)), (holder) =>
        checksOf(holder).filter(({ Status }) => name === "any" || Status === name),
      );
    },
  });
}

type Holder = readonly [node: RegistryNode, instance?: Instance];

/** Each node, and then its instances. Only the copying happens at once, because there may be 50,000. */
function holdersOn({ catalog, may }: Scene, nodes: readonly RegistryNode[]): Iterable<Holder> {
  // Only a node that is down can have hidden instances.
  const shownOn = ({ name, state }: RegistryNode): Instance[] =>
    state === "down"
      ? catalog.entriesOf(name).map(({ instance }) => instance)
      : [...catalog.instancesOf(name)];
  const copies = nodes.map((node) => [node, shownOn(node)] as const);
  return (function* () {
    for (const [node, instances] of copies) {
      yield [node] as const;
      const seen = instances.filter(({ service }) => may(service));
      for (const instance of seen.sort((a, b) => compareTexts(a.id, b.id)))
        yield [node, instance] as const;
    }
  })();
}

function checksOf([node, instance]: Holder): CheckBody[] {
  return instance === undefined ? nodeChecks(node) : instanceChecks(instance, node);
}
