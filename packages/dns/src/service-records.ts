/** The records of services. They are made when first asked for, once for each state of a service and of an instance. */
import { addressOf, foldCase, type Instance, type ServiceEntry, weightOf } from "@caucus/registry";
import {
  addressRecord,
  byRank,
  type DnsRecord,
  serviceRecord,
  TYPES,
  withGlue,
} from "./records.ts";

interface Made {
  readonly record: DnsRecord;
  /** Its bytes, by which equal records are found. */
  readonly text: string;
}

interface OfInstance {
  /** What else they depend on. */
  readonly host: string;
  readonly weight: number;
  readonly address: Made;
  service: Made | undefined;
}

interface Selection {
  readonly entries: readonly ServiceEntry[];
  readonly byType: Map<number, readonly DnsRecord[]>;
}

interface OfService {
  readonly all: Selection;
  /** By tag in lower case. */
  byTag: ReadonlyMap<string, Selection> | undefined;
}

const KNOWN_TYPES: readonly number[] = [TYPES.A, TYPES.AAAA, TYPES.CNAME, TYPES.SRV];

export class ServiceRecords {
  readonly #suffix: string;
  readonly #ttl: number;
  readonly #instances = new WeakMap<Instance, OfInstance>();
  readonly #services = new WeakMap<readonly ServiceEntry[], OfService>();

  /** `suffix` is the datacenter and the domain. */
  constructor(suffix: string, ttl: number) {
    this.#suffix = suffix;
    this.#ttl = ttl;
  }

  /** Undefined if no entry has the tag. */
  of(
    entries: readonly ServiceEntry[],
    tag: string | undefined,
    type: number,
  ): readonly DnsRecord[] | undefined {
    const selection = entries.length === 0 ? undefined : this.#select(entries, tag);
    if (selection === undefined) return undefined;
    if (!KNOWN_TYPES.includes(type)) return [];
    const records = selection.byType.get(type) ?? this.#records(selection.entries, type);
    selection.byType.set(type, records);
    return records;
  }

  #select(entries: readonly ServiceEntry[], tag: string | undefined): Selection | undefined {
    let service = this.#services.get(entries);
    if (service === undefined) {
      service = { all: { entries, byType: new Map() }, byTag: undefined };
      this.#services.set(entries, service);
    }
    if (tag === undefined) return service.all;
    service.byTag ??= byTag(entries);
    return service.byTag.get(tag);
  }

  #records(entries: readonly ServiceEntry[], type: number): readonly DnsRecord[] {
    if (type === TYPES.SRV) return distinct(entries.map((entry) => this.#serviceOf(entry)));
    const all = distinct(entries.map((entry) => this.#ofInstance(entry).address));
    // A name can have one CNAME, and then no addresses.
    if (all.every((record) => record.type === TYPES.CNAME)) return all.slice(0, 1);
    return type === TYPES.CNAME ? [] : all.filter((record) => record.type === type);
  }

  #ofInstance(entry: ServiceEntry): OfInstance {
    const [host, weight] = [addressOf(entry), weightOf(entry)];
    const known = this.#instances.get(entry.instance);
    if (known?.host === host && known.weight === weight) return known;
    const address = made(addressRecord(host, this.#ttl));
    const fresh = { host, weight, address, service: undefined };
    this.#instances.set(entry.instance, fresh);
    return fresh;
  }

  #serviceOf(entry: ServiceEntry): Made {
    const known = this.#ofInstance(entry);
    if (known.service !== undefined) return known.service;
    const { id, node, port } = entry.instance;
    const target = this.#targetOf(entry, known.address.record);
    const record = serviceRecord(
      { port, target, weight: known.weight },
      this.#ttl,
      `${node}/${id}`,
    );
    known.service = made(withGlue(record, target, known.address.record));
    return known.service;
  }

  #targetOf(entry: ServiceEntry, { bytes, type }: DnsRecord): string {
    if (type === TYPES.CNAME) return addressOf(entry).replace(/\.$/, "");
    if (entry.instance.address === "") return `${entry.node.name}.node.${this.#suffix}`;
    const octets = type === TYPES.A ? 4 : 16;
    return `${bytes.toString("hex", bytes.length - octets)}.addr.${this.#suffix}`;
  }
}

function made(record: DnsRecord): Made {
  return { record, text: record.bytes.toString("latin1") };
}

/** In the order of their ranks. */
function distinct(all: readonly Made[]): readonly DnsRecord[] {
  const records = new Map<string, DnsRecord>();
  for (const { record, text } of all) records.set(text, record);
  return byRank([...records.values()]);
}

function byTag(entries: readonly ServiceEntry[]): ReadonlyMap<string, Selection> {
  const tagged = new Map<string, Selection & { readonly entries: ServiceEntry[] }>();
  for (const entry of entries) {
    for (const tag of entry.instance.tags.map(foldCase)) {
      const others = tagged.get(tag)?.entries;
      if (others === undefined) tagged.set(tag, { entries: [entry], byType: new Map() });
      else if (others.at(-1) !== entry) others.push(entry);
    }
  }
  return tagged;
}
