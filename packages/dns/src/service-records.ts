/** The records of services. They are made once for each state of a service, and of an instance. */
import { parseIp } from "@caucus/base";
import { addressOf, foldCase, type Instance, type ServiceEntry, weightOf } from "@caucus/registry";
import { addressRecord, byRank, type DnsRecord, recordOf, TYPES, withGlue } from "./records.ts";

interface OfInstance {
  /** What else they depend on. */
  readonly basis: string;
  readonly address: DnsRecord;
  readonly service: DnsRecord;
}

/** By type. */
type RecordSets = ReadonlyMap<number, readonly DnsRecord[]>;

interface OfService {
  /** By tag in lower case; undefined stands for all instances. */
  readonly entries: ReadonlyMap<string | undefined, readonly ServiceEntry[]>;
  readonly sets: Map<string | undefined, RecordSets>;
}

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
  of(entries: readonly ServiceEntry[], tag: string | undefined): RecordSets | undefined {
    if (entries.length === 0) return undefined;
    const service = this.#services.get(entries) ?? { entries: byTag(entries), sets: new Map() };
    this.#services.set(entries, service);
    const tagged = service.entries.get(tag);
    if (tagged !== undefined && !service.sets.has(tag)) service.sets.set(tag, this.#setsOf(tagged));
    return service.sets.get(tag);
  }

  #setsOf(entries: readonly ServiceEntry[]): RecordSets {
    const addresses = new Map<string, DnsRecord>();
    const services = new Map<string, DnsRecord>();
    for (const entry of entries) {
      const { address, service } = this.#recordsOf(entry);
      addresses.set(address.bytes.toString("latin1"), address);
      services.set(service.bytes.toString("latin1"), service);
    }
    const all = byRank(addresses.values());
    const ofType = (type: number): readonly DnsRecord[] =>
      all.filter((record) => record.type === type);
    // A name can have one CNAME, and then no addresses.
    const alias = all.every(({ type }) => type === TYPES.CNAME) ? all.slice(0, 1) : undefined;
    return new Map([
      [TYPES.A, alias ?? ofType(TYPES.A)],
      [TYPES.AAAA, alias ?? ofType(TYPES.AAAA)],
      [TYPES.CNAME, alias ?? []],
      [TYPES.SRV, byRank(services.values())],
    ]);
  }

  #recordsOf(entry: ServiceEntry): OfInstance {
    const { instance } = entry;
    const [host, weight, ttl] = [addressOf(entry), weightOf(entry), this.#ttl];
    const basis = `${host} ${weight}`;
    const known = this.#instances.get(instance);
    if (known?.basis === basis) return known;
    const address = addressRecord(host, ttl);
    const target = this.#targetOf(entry);
    const data = { priority: 1, weight, port: instance.port, target };
    const service = recordOf(
      { name: ".", type: "SRV", ttl, data },
      `${instance.node}/${instance.id}`,
    );
    const made = { basis, address, service: withGlue(service, target, address) };
    this.#instances.set(instance, made);
    return made;
  }

  #targetOf(entry: ServiceEntry): string {
    const octets = parseIp(addressOf(entry));
    if (octets === undefined) return addressOf(entry);
    if (entry.instance.address === "") return `${entry.node.name}.node.${this.#suffix}`;
    return `${Buffer.from(octets).toString("hex")}.addr.${this.#suffix}`;
  }
}

function byTag(entries: readonly ServiceEntry[]): OfService["entries"] {
  const tagged = new Map<string | undefined, ServiceEntry[]>([[undefined, [...entries]]]);
  for (const entry of entries) {
    for (const tag of new Set(entry.instance.tags.map(foldCase))) {
      const others = tagged.get(tag) ?? [];
      others.push(entry);
      tagged.set(tag, others);
    }
  }
  return tagged;
}
