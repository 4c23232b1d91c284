/** The records of services. They are made when first asked for, once for each state of a service and of an instance. */
import type { Address } from "@caucus/base";
import {
  foldCase,
  hostIn,
  type Instance,
  isImplicit,
  placeOf,
  type ServiceEntry,
  weightOf,
} from "@caucus/registry";
import type { DnsRecord } from "./dns-record.ts";
import { parentsOf } from "./dotted-names.ts";
import { addressRecord, byRank, serviceRecord, TYPES, withGlue } from "./records.ts";

interface Made {
  readonly record: DnsRecord;
  /** Its bytes, by which equal records are found. */
  readonly text: string;
}

interface OfInstance {
  /** What else they depend on. */
  readonly host: string;
  readonly port: number;
  readonly weight: number;
  readonly address: Made;
  /** With `address`: those in the other family of IP that the instance has as tagged addresses. */
  readonly addresses: readonly Made[];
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

const LAN_TAGS: readonly string[] = ["lan_ipv4", "lan_ipv6"];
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
    if (!KNOWN_TYPES.includes(type) || selection.entries.length === 0) return [];
    const records = selection.byType.get(type) ?? this.#records(selection.entries, type);
    selection.byType.set(type, records);
    return records;
  }

  #select(entries: readonly ServiceEntry[], tag: string | undefined): Selection | undefined {
    let service = this.#services.get(entries);
    if (service === undefined) {
      const shown = entries.filter((entry) => !isImplicit(entry.instance) && placeOf(entry));
      service = { all: { entries: shown, byType: new Map() }, byTag: undefined };
      this.#services.set(entries, service);
    }
    if (tag === undefined) return service.all.entries.length > 0 ? service.all : undefined;
    service.byTag ??= byTag(service.all.entries);
    return service.byTag.get(tag);
  }

  #records(entries: readonly ServiceEntry[], type: number): readonly DnsRecord[] {
    if (type === TYPES.SRV) return distinct(entries.map((entry) => this.#serviceOf(entry)));
    const all = distinct(entries.flatMap((entry) => this.#ofInstance(entry).addresses));
    // A name can have one CNAME, and then no addresses.
    if (all.every((record) => record.type === TYPES.CNAME)) return all.slice(0, 1);
    return type === TYPES.CNAME ? [] : all.filter((record) => record.type === type);
  }

  #ofInstance(entry: ServiceEntry): OfInstance {
    // Only entries with a host are selected.
    const [{ host, port }, weight] = [placeOf(entry) as Address, weightOf(entry)];
    const known = this.#instances.get(entry.instance);
    if (known?.host === host && known.weight === weight) return known;
    const address = made(addressRecord(host, this.#ttl));
    const others = entry.instance.taggedAddresses
      .flatMap((tagged) => (LAN_TAGS.includes(tagged.tag) && hostIn(tagged.address)) || [])
      .map((other) => made(addressRecord(other, this.#ttl)))
      .filter(({ record }) => record.type !== address.record.type && record.host === undefined);
    const addresses = address.record.host === undefined ? [address, ...others] : [address];
    const fresh = { host, port, weight, address, addresses, service: undefined };
    this.#instances.set(entry.instance, fresh);
    return fresh;
  }

  #serviceOf(entry: ServiceEntry): Made {
    const known = this.#ofInstance(entry);
    if (known.service !== undefined) return known.service;
    const { id, node } = entry.instance;
    const target = this.#targetOf(entry, known);
    const record = serviceRecord(
      { port: known.port, target, weight: known.weight },
      this.#ttl,
      `${node}/${id}`,
    );
    known.service = made(withGlue(record, target, known.address.record));
    return known.service;
  }

  #targetOf(entry: ServiceEntry, { address, host }: OfInstance): string {
    const { bytes, type } = address.record;
    if (type === TYPES.CNAME) return host.replace(/\.$/, "");
    const { name } = entry.node;
    // c-ares refuses a whole answer in which one name has a space.
    if (entry.instance.address === "" && !name.includes(" ")) return `${name}.node.${this.#suffix}`;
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
  // The names above one that exists must exist too, without records (RFC 8020).
  for (const parent of [...tagged.keys()].flatMap(parentsOf)) {
    if (!tagged.has(parent)) tagged.set(parent, { entries: [], byType: new Map() });
  }
  return tagged;
}
