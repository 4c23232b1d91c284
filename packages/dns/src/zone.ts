/** What the names of the registry mean. It asks nobody else: other names are refused. */
import { formatIp } from "@caucus/base";
import { type Catalog, foldCase, hostIn, type Registry, type ServiceEntry } from "@caucus/registry";
import type { DnsRecord } from "./dns-record.ts";
import { below } from "./dotted-names.ts";
import type { Query } from "./query.ts";
import { addressRecord, byRank, recordOf, TYPES, withGlue } from "./records.ts";
import type { Finding } from "./reply.ts";
import { addressIn, ReverseNames } from "./reverse-names.ts";
import { ServiceRecords } from "./service-records.ts";
import { type MayRead, type Visibility, visibleToRole, visibleToToken } from "./visibility.ts";

/** The service as which members register. */
const MEMBERS = "caucus";
const TRANSFERS: readonly number[] = [251, 252];
const TEXT_BYTES_MAX = 255;
/** The longest chain of CNAMEs that is followed. A loop ends here too. */
const ALIASES_MAX = 4;

const REFUSED: Finding = { code: "REFUSED", answers: [] };
const UNKNOWN: Finding = { code: "NXDOMAIN", answers: [] };
const FAILED: Finding = { code: "SERVFAIL", answers: [] };

/** The records of a name; undefined if the name does not exist. */
type Found = readonly DnsRecord[] | undefined;

export interface ZoneParts {
  readonly registry: Pick<Registry, "available" | "catalog" | "isLoaded">;
  /** An empty name stands for all services. Undefined while that is not known. */
  readonly mayDiscover: (service: string) => boolean | undefined;
  /** If given, it decides instead of `mayDiscover`. It returns undefined while the rules are not known. */
  readonly tokenRules?: (() => MayRead | undefined) | undefined;
  readonly isOnlyPassing?: (() => boolean) | undefined;
  readonly domain: string;
  readonly datacenter: string;
  readonly ttlSeconds: number;
}

export class Zone {
  readonly #parts: ZoneParts;
  readonly #domain: readonly string[];
  readonly #suffix: string;
  readonly #services: ServiceRecords;
  readonly #reverse = new ReverseNames();
  /** Whether any of the SRV records in a list has a host name of this zone as its target. */
  readonly #hasOwnHost = new WeakMap<readonly DnsRecord[], boolean>();
  readonly #passing = new WeakMap<readonly ServiceEntry[], readonly ServiceEntry[]>();
  #visible: Visibility;
  #mayRead: MayRead | undefined;
  #start: { readonly serial: number; readonly record: DnsRecord } | undefined;

  constructor(parts: ZoneParts) {
    this.#parts = parts;
    this.#visible = visibleToRole(parts.registry, parts.mayDiscover);
    this.#domain = parts.domain.split(".");
    this.#suffix = `${parts.datacenter}.${parts.domain}`;
    this.#services = new ServiceRecords(this.#suffix, parts.ttlSeconds);
  }

  find({ labels, refusal, type: asked }: Query): Finding {
    if (refusal !== undefined) return { code: refusal, answers: [] };
    const own = this.#within(labels);
    const isReverse = asked === TYPES.PTR && labels.at(-1) === "arpa";
    if (!(own || isReverse) || TRANSFERS.includes(asked)) return REFUSED;
    const { registry } = this.#parts;
    // A resolver would take NXDOMAIN as the truth.
    if (!registry.isLoaded || !this.#updateRights()) return FAILED;
    if (own === undefined) return this.#pointer(registry.catalog(), labels);
    // RFC 8482 lets one type stand for all.
    let type = asked === TYPES.ANY ? TYPES.A : asked;
    if (asked === TYPES.ANY && this.#records(own, type)?.length === 0) type = TYPES.AAAA;
    const found = this.#records(own, type);
    if (found === undefined || found.length === 0) {
      const authority = { record: this.#startOfAuthority(), labelsBefore: own.length };
      return { code: found === undefined ? "NXDOMAIN" : "NOERROR", answers: [], authority };
    }
    if (type === TYPES.SRV) return { code: "NOERROR", answers: this.#withOwnHosts(found) };
    const isAddress = type === TYPES.A || type === TYPES.AAAA;
    return isAddress ? this.#follow(found, type) : { code: "NOERROR", answers: found };
  }

  /** Returns false if the rights are not known. */
  #updateRights(): boolean {
    const { mayDiscover, registry, tokenRules } = this.#parts;
    if (tokenRules === undefined) return mayDiscover("") !== undefined;
    const mayRead = tokenRules();
    if (mayRead && mayRead !== this.#mayRead) this.#visible = visibleToToken(registry, mayRead);
    this.#mayRead = mayRead;
    return mayRead !== undefined;
  }

  /** The labels before the domain; undefined for a name of another zone. */
  #within(labels: readonly string[]): readonly string[] | undefined {
    const before = labels.length - this.#domain.length;
    const isOurs = this.#domain.every((label, at) => labels[before + at] === label);
    return isOurs ? labels.slice(0, before) : undefined;
  }

  #hostWithin({ host }: DnsRecord): readonly string[] | undefined {
    return host ? this.#within(foldCase(host).replace(/\.$/, "").split(".")) : undefined;
  }

  /** Follows CNAMEs within this zone, because neither dnsmasq nor glibc asks for a target again. */
  #follow(first: readonly DnsRecord[], type: number): Finding {
    const aliases: DnsRecord[] = [];
    let answers = first;
    while (aliases.length < ALIASES_MAX) {
      const [alias] = answers;
      const target = alias && this.#hostWithin(alias);
      const next = target && this.#records(target, type);
      if (alias === undefined || !next?.length) break;
      if ([...aliases, alias].some(({ host }) => host === next[0]?.host)) break;
      aliases.push(alias);
      answers = next;
    }
    return { code: "NOERROR", aliases, answers };
  }

  /** Adds an address to each SRV record whose target is a name of this zone. */
  #withOwnHosts(records: readonly DnsRecord[]): readonly DnsRecord[] {
    const hasAny = this.#hasOwnHost.get(records) ?? records.some((one) => this.#hostWithin(one));
    this.#hasOwnHost.set(records, hasAny);
    if (!hasAny) return records;
    return records.map((record) => {
      const target = this.#hostWithin(record);
      const of = (type: number): DnsRecord | undefined =>
        target && this.#follow(this.#records(target, type) ?? [], type).answers[0];
      const address = [of(TYPES.A), of(TYPES.AAAA)].find((one) => one && one.host === undefined);
      return address ? withGlue(record, record.host?.replace(/\.$/, "") ?? "", address) : record;
    });
  }

  #records(own: readonly string[], type: number): Found {
    if (own.length === 0) return this.#apex(type);
    const labels = own.at(-1) === this.#parts.datacenter ? own.slice(0, -1) : own;
    const [kind, rest] = [labels.at(-1), labels.slice(0, -1)];
    // Resolvers that ask label by label stop at a name that does not exist.
    if (kind === undefined) return [];
    if (kind.startsWith("_")) return this.#service(labels, type);
    if (kind !== "service" && kind !== "node" && kind !== "addr") return undefined;
    if (rest.length === 0) return [];
    if (kind === "service") return this.#service(rest, type);
    return kind === "node" ? this.#node(rest.join("."), type) : this.#address(rest.join("."), type);
  }

  #service(labels: readonly string[], type: number): Found {
    const last = labels.at(-1) ?? "";
    const [first = ""] = labels;
    if (last.startsWith("_") && labels.length === 1)
      return this.#tagged(last, undefined, type) ?? [];
    if (last.startsWith("_") && first.startsWith("_") && labels.length === 2) {
      return this.#tagged(first.slice(1), last === "_tcp" ? undefined : last.slice(1), type);
    }
    // Both a tag and a name may have dots.
    const name = labels.join(".");
    const tagged =
      labels.length === 1 ? undefined : this.#tagged(last, labels.slice(0, -1).join("."), type);
    const found = tagged?.length ? tagged : (this.#tagged(name, undefined, type) ?? tagged);
    if (found !== undefined) return found;
    const longer = below(this.#parts.registry.catalog().serviceNames(), String, name);
    return longer.some((each) => this.#tagged(each, undefined, type)) ? [] : undefined;
  }

  #tagged(name: string, tag: string | undefined, type: number): Found {
    const all = this.#visible.entries(name);
    if (this.#parts.isOnlyPassing?.() !== true) return this.#services.of(all, tag, type);
    const passing = this.#passing.get(all) ?? all.filter(({ status }) => status === "passing");
    this.#passing.set(all, passing);
    return this.#services.of(passing, tag, type);
  }

  #node(name: string, type: number): Found {
    const { registry, ttlSeconds: ttl } = this.#parts;
    const node = registry.catalog().node(name);
    if (node === undefined || !this.#visible.hasNode(node.name)) {
      const longer = below(registry.catalog().nodes(), (each) => each.name, name);
      return longer.some((each) => this.#visible.hasNode(each.name)) ? [] : undefined;
    }
    const host = hostIn(node.address);
    if (type !== TYPES.TXT) return host ? matching(addressRecord(host, ttl), type) : [];
    const texts = node.meta.map(([key, value]) => `${key}=${value}`);
    return byRank(
      texts.map((text) => recordOf({ name: ".", type: "TXT", ttl, data: pieces(text) }, text)),
    );
  }

  #address(hex: string, type: number): Found {
    if (!/^([0-9a-f]{8}|[0-9a-f]{32})$/.test(hex)) return undefined;
    return matching(addressRecord(formatIp(Buffer.from(hex, "hex")), this.#parts.ttlSeconds), type);
  }

  #apex(type: number): Found {
    const { ttlSeconds: ttl } = this.#parts;
    if (type === TYPES.SOA) return [this.#startOfAuthority()];
    if (type !== TYPES.NS) return [];
    const records = this.#visible
      .entries(MEMBERS)
      .filter(({ node }) => hostIn(node.address) === node.address)
      .slice(0, 3)
      .map(({ node }) => {
        const data = `${node.name}.node.${this.#suffix}`;
        return withGlue(
          recordOf({ name: ".", type: "NS", ttl, data }, data),
          data,
          addressRecord(node.address, ttl),
        );
      });
    return byRank(records);
  }

  #pointer(catalog: Catalog, labels: readonly string[]): Finding {
    const { ttlSeconds: ttl } = this.#parts;
    const address = addressIn(labels);
    if (address === undefined) return REFUSED;
    const holder = this.#reverse
      .holdersOf(catalog, address)
      .find(({ node, service }) =>
        service === undefined
          ? catalog.node(node) !== undefined && this.#visible.hasNode(node)
          : this.#visible.hasInstance(node, service),
      );
    // A resolver that passes its reverse zones on would turn REFUSED into SERVFAIL.
    if (holder === undefined) return UNKNOWN;
    const { node, service } = holder;
    const data = `${service === undefined ? `${node}.node` : `${foldCase(service)}.service`}.${this.#suffix}`;
    return { code: "NOERROR", answers: [recordOf({ name: ".", type: "PTR", ttl, data })] };
  }

  #startOfAuthority(): DnsRecord {
    const serial = Math.floor(Date.now() / 1_000) >>> 0;
    if (this.#start?.serial === serial) return this.#start.record;
    const { domain, ttlSeconds: ttl } = this.#parts;
    const times = { refresh: 3_600, retry: 600, expire: 86_400, minimum: ttl };
    const data = { mname: `ns.${domain}`, rname: `hostmaster.${domain}`, serial, ...times };
    this.#start = { serial, record: recordOf({ name: ".", type: "SOA", ttl, data }) };
    return this.#start.record;
  }
}

function matching(record: DnsRecord, type: number): readonly DnsRecord[] {
  const isAlias = record.type === TYPES.CNAME && (type === TYPES.A || type === TYPES.AAAA);
  return isAlias || record.type === type ? [record] : [];
}

/** The library would write a longer string as it is, and break the message. */
function pieces(text: string): Buffer[] {
  const bytes = Buffer.from(text);
  return Array.from({ length: Math.ceil(bytes.length / TEXT_BYTES_MAX) }, (_, at) =>
    bytes.subarray(at * TEXT_BYTES_MAX, (at + 1) * TEXT_BYTES_MAX),
  );
}
