import {
  foldCase,
  type Instance,
  REGISTRY_LIMITS,
  type RegistryNode,
  type RegistryRow,
  type ServiceName,
} from "@caucus/kv/registry";

const NONE: ReadonlyMap<string, Instance> = new Map();

/** The records of a copy, and its instances by node and by service. */
export class CatalogTables {
  readonly nodes: Map<string, RegistryNode> = new Map();
  readonly names: Map<string, ServiceName> = new Map();
  readonly #byNode = new Map<string, Map<string, Instance>>();
  readonly #byService = new Map<string, Set<Instance>>();

  ofNode(node: string): ReadonlyMap<string, Instance> {
    return this.#byNode.get(node) ?? NONE;
  }

  ofService(name: string): Iterable<Instance> {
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
    this.#byService.set(name, (this.#byService.get(name) ?? new Set<Instance>()).add(instance));
  }

  #remove(node: string, id: string): void {
    const ofNode = this.#byNode.get(node);
    const instance = ofNode?.get(id);
    if (ofNode === undefined || instance === undefined) return;
    const name = foldCase(instance.service);
    const ofService = this.#byService.get(name);
    ofNode.delete(id);
    ofService?.delete(instance);
    if (ofNode.size === 0) this.#byNode.delete(node);
    if (ofService?.size === 0) this.#byService.delete(name);
  }
}

function setOrDelete<Value>(map: Map<string, Value>, key: string, value: Value | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}
