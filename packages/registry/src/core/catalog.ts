/**
 * A node's whole copy of the registry. V1: it shows only states that the cluster has had, in their
 * order, so the same index means the same answer on every node.
 */
import { compareTexts } from "@caucus/base";
import {
  decodeRegistryRow,
  EMPTY_REGISTRY,
  type FeedPage,
  foldCase,
  type Instance,
  type RegistryHead,
  type RegistryNode,
  type RegistryRow,
} from "@caucus/kv";
import { CatalogTables, inOrder } from "./catalog-tables.ts";
import { entryOf, isHidden, type ServiceEntry, type ServiceView } from "./service-view.ts";

/** What a copy has taken since it last showed something new. */
export interface CatalogChange {
  /** Anything may have changed, and the lists are empty. */
  readonly isReload: boolean;
  readonly rows: readonly RegistryRow[];
  /** In lower case. */
  readonly services: ReadonlySet<string>;
}

const RELOAD: CatalogChange = { isReload: true, rows: [], services: new Set() };

/** What it returns is never changed, and stays the same object for as long as it is true. */
export class Catalog {
  #head: RegistryHead = EMPTY_REGISTRY;
  #tables = new CatalogTables();
  #isLoaded = false;
  /** What is being read anew, and the changes that are not complete yet. */
  #loading: CatalogTables | undefined;
  readonly #staged = new Map<string, RegistryRow>();
  readonly #views = new Map<string, ServiceView>();
  #names: readonly string[] | undefined;
  #allNames: readonly string[] | undefined;
  #nodes: readonly RegistryNode[] | undefined;

  get isLoaded(): boolean {
    return this.#isLoaded;
  }

  get head(): RegistryHead {
    return this.#head;
  }

  /**
   * Takes the next page of the feed. Returns what has changed, if the page completes something.
   * @throws DecodeError, and has then taken nothing
   */
  take({ head, isFirst, rows: records }: FeedPage): CatalogChange | undefined {
    const rows = records.map(({ key, value }) => decodeRegistryRow(key, value));
    if (isFirst) {
      this.#loading = new CatalogTables();
      this.#staged.clear();
    }
    for (const row of rows) {
      if (this.#loading !== undefined) this.#loading.put(row);
      else
        this.#staged.set(
          row.kind === "instance" ? `${row.node}/${row.id}` : `/${row.kind}/${row.name}`,
          row,
        );
    }
    if (head === undefined) return undefined;
    return this.#loading === undefined ? this.#advance(head) : this.#reload(this.#loading, head);
  }

  /** The case of the name does not matter. A service that does not exist has no entries. */
  service(name: string): ServiceView {
    const folded = foldCase(name);
    const known = this.#views.get(folded);
    if (known !== undefined) return known;
    const instances = this.#tables.ofService(folded);
    const { baseIndex, floorIndex } = this.#head;
    const removalIndex = this.#tables.names.get(folded)?.removalIndex ?? 0;
    let index = Math.max(removalIndex, instances.length === 0 ? floorIndex : baseIndex);
    const entries: ServiceEntry[] = [];
    const hidden: ServiceEntry[] = [];
    for (const instance of instances) {
      const node = this.node(instance.node);
      if (node === undefined) continue;
      index = Math.max(index, instance.modifyIndex, node.modifyIndex);
      (isHidden(node, instance) ? hidden : entries).push(entryOf(node, instance));
    }
    const view = { name: folded, index, entries, hidden };
    // Clients can ask for any number of names that do not exist.
    if (instances.length > 0) this.#views.set(folded, view);
    return view;
  }

  /** Of all services with entries, in lower case and in order. */
  serviceNames(): readonly string[] {
    this.#names ??= this.allServiceNames().filter((name) => this.#hasEntry(name));
    return this.#names;
  }

  /** Also of those whose instances are all hidden. One of these may stay a while after it has left. */
  allServiceNames(): readonly string[] {
    this.#allNames ??= [...this.#tables.serviceNames()].sort(compareTexts);
    return this.#allNames;
  }

  node(name: string): RegistryNode | undefined {
    return this.#tables.nodes.get(name);
  }

  /** In the order of their names. */
  nodes(): readonly RegistryNode[] {
    this.#nodes ??= [...this.#tables.nodes.values()].sort((a, b) => compareTexts(a.name, b.name));
    return this.#nodes;
  }

  /** Also one that is hidden. */
  instance(node: string, id: string): Instance | undefined {
    return this.#tables.ofNode(node).get(id);
  }

  /** Also those that are hidden, in any order. */
  instancesOf(node: string): Iterable<Instance> {
    return this.#tables.ofNode(node).values();
  }

  /** What consumers see on one node, or else what is `hidden` from them, in the order of the ids. */
  entriesOf(name: string, hidden = false): readonly ServiceEntry[] {
    const node = this.node(name);
    if (node === undefined) return [];
    const shown = [...this.instancesOf(name)].filter(
      (instance) => isHidden(node, instance) === hidden,
    );
    return shown.sort(inOrder).map((instance) => entryOf(node, instance));
  }

  #hasEntry(name: string): boolean {
    for (const instance of this.#tables.ofService(name)) {
      const node = this.node(instance.node);
      if (node !== undefined && !isHidden(node, instance)) return true;
    }
    return false;
  }

  #reload(tables: CatalogTables, head: RegistryHead): CatalogChange {
    [this.#tables, this.#loading, this.#head, this.#isLoaded] = [tables, undefined, head, true];
    [this.#names, this.#allNames, this.#nodes] = [undefined, undefined, undefined];
    this.#views.clear();
    return RELOAD;
  }

  #advance(head: RegistryHead): CatalogChange | undefined {
    if (head.index === this.#head.index) return undefined;
    const rows = [...this.#staged.values()];
    const services = new Set<string>();
    this.#staged.clear();
    for (const row of rows) {
      for (const { service } of this.#concerned(row)) services.add(foldCase(service));
      if (row.kind === "name") services.add(row.name);
      if (row.kind === "node") this.#nodes = undefined;
      this.#tables.put(row);
    }
    for (const name of services) this.#views.delete(name);
    if (head.servicesIndex !== this.#head.servicesIndex)
      [this.#names, this.#allNames] = [undefined, undefined];
    this.#tables.forgetNames(head.floorIndex);
    this.#head = head;
    return { isReload: false, rows, services };
  }

  /** The instances that look different with the row. */
  #concerned(row: RegistryRow): Iterable<Instance> {
    if (row.kind === "instance") {
      return [this.instance(row.node, row.id), row.record].filter((each) => each !== undefined);
    }
    const isSeen =
      row.kind === "node" && row.record?.modifyIndex !== this.node(row.name)?.modifyIndex;
    return isSeen ? this.instancesOf(row.name) : [];
  }
}
