/** `GET /v1/health/…`: instances with their checks, as far as those are committed. */
import type { RegistryNode, ServiceEntry } from "@caucus/registry";
import type { RouteContext } from "../../../route-context.ts";
import { invalid, quote } from "../../../schemas/key-value-input.ts";
import type { ConsulRoutes } from "../routes.ts";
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
  seenEntries,
} from "./registry-reads.ts";

const STATES: readonly string[] = ["any", "passing", "warning", "critical"];

export function registerHealthReads(routes: ConsulRoutes, context: RouteContext): void {
  addRead(routes, context, "health/service/*", {
    of: "service",
    takes: ["passing", "tag", "node-meta", "near"],
    shape: HEALTH_SHAPE,
    write(scene) {
      const isChoosy = scene.query.boolean("passing");
      return listOf(scene, chosenEntries(scene), (entry) =>
        isChoosy && entry.status !== "passing" ? [] : [healthBody(entry)],
      );
    },
  });
  addRead(routes, context, "health/checks/*", {
    of: "service",
    takes: ["node-meta", "near"],
    shape: CHECK_SHAPE,
    write: (scene) => listOf(scene, chosenEntries(scene), checksOf),
  });
  addRead(routes, context, "health/node/*", {
    of: "node",
    takes: [],
    shape: CHECK_SHAPE,
    topic: "health",
    indexOf: indexOfNode,
    write(scene) {
      const node = namedNode(scene);
      return listOf(scene, node === undefined ? [] : holdersOn(scene, node), checksOf);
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
      const holders = chosenNodes(scene).flatMap((node) => holdersOn(scene, node));
      return listOf(scene, holders, (holder) =>
        checksOf(holder).filter(({ Status }) => name === "any" || Status === name),
      );
    },
  });
}

function holdersOn(scene: Scene, node: RegistryNode): (RegistryNode | ServiceEntry)[] {
  return [node, ...seenEntries(scene, node)];
}

function checksOf(holder: RegistryNode | ServiceEntry): CheckBody[] {
  return "instance" in holder ? instanceChecks(holder.instance) : nodeChecks(holder);
}
