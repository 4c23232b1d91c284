import { compareTexts, partitionPoint } from "@caucus/base";
import {
  foldCase,
  type Instance,
  REGISTRY_LIMITS,
  type RegistryNode,
  type RegistryRow,
  type ServiceName,
} from "@caucus/kv";

const NONE: ReadonlyMap<string, Instance> = new Map();

/** The records of a copy, and its instances by node and by service. */
export class CatalogTables {
  readonly nodes: Map<string, RegistryNode> = new Map();
  readonly names: Map<string, ServiceName> = new Map();
  readonly #byNode = new Map<string, Map<string, Instance>>();
  readonly #byService = new Map<string, Instance[]>();

  ofNode(node: string): ReadonlyMap<string, Instance> {
    return this.#byNode.get(node) ?? NONE;
  }

  /** In the order of nodes and ids. The next `put` may change the list. */
  ofService(name: string): readonly Instance[] {
    return this.#byService.get(name) ?? [];
  }

  serviceNames(): Iterable<string> {
    return this.#byService.keys();
  }

  put(row: RegistryRow): void {
    if (row.kind === "node") setOrDelete(this.nodes, row.name, row.record);
    else if (row.kind === "name") setOrDelete(this.names, row.name, row.record);
    else {
      this.#remove(row.node, row.id);
      if (row.record !== undefined) this.#add(row.record);
    }
  }

  /** The feed does not tell when the state forgets a name. Up to the floor, a record changes no answer. */
  forgetNames(floorIndex: number): void {
    if (this.names.size <= this.#byService.size + 2 * REGISTRY_LIMITS.events) return;
    for (const { instances, name, removalIndex } of this.names.values()) {
      if (instances === 0 && removalIndex <= floorIndex) this.names.delete(name);
    }
  }

  #add(instance: Instance): void {
    const { id, node } = instance;
    const name = foldCase(instance.service);
    this.#byNode.set(node, (this.#byNode.get(node) ?? new Map()).set(id, instance));
    const ofService = this.#byService.get(name);
    if (ofService === undefined) this.#byService.set(name, [instance]);
    else ofService.splice(placeOf(ofService, instance), 0, instance);
  }

  #remove(node: string, id: string): void {
    const ofNode = this.#byNode.get(node);
    const instance = ofNode?.get(id);
    if (ofNode === undefined || instance === undefined) return;
    const name = foldCase(instance.service);
    const ofService = this.#byService.get(name);
    ofNode.delete(id);
    ofService?.splice(placeOf(ofService, instance), 1);
    if (ofNode.size === 0) this.#byNode.delete(node);
    if (ofService?.length === 0) this.#byService.delete(name);
  }
}

export function inOrder(a: Instance, b: Instance): number {
  return compareTexts(a.node, b.node) || compareTexts(a.id, b.id);
}

/** That of the first one that does not come before the instance. */
function placeOf(ordered: readonly Instance[], instance: Instance): number {
  return partitionPoint(ordered, (each) => inOrder(each, instance) < 0);
}

function setOrDelete<Value>(map: Map<string, Value>, key: string, value: Value | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}
