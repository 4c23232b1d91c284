/** What the names of the registry mean. It asks nobody else: other names are refused. */
import { formatIp } from "@caucus/base";
import type { Catalog, Registry, RegistryNode } from "@caucus/registry";
import type { Query } from "./query.ts";
import { addressRecord, byRank, type DnsRecord, recordOf, TYPES, withGlue } from "./records.ts";
import type { Finding } from "./reply.ts";
import { ReverseNames } from "./reverse-names.ts";
import { ServiceRecords } from "./service-records.ts";

const DATACENTER = "dc1";
/** The service as which members register. */
const MEMBERS = "caucus";
const TRANSFERS: readonly number[] = [251, 252];
const TEXT_BYTES_MAX = 255;

const REFUSED: Finding = { code: "REFUSED", answers: [] };
const FAILED: Finding = { code: "SERVFAIL", answers: [] };

/** The records of a name; undefined if the name does not exist. */
type Found = readonly DnsRecord[] | undefined;

export interface ZoneParts {
  readonly registry: Pick<Registry, "available" | "catalog" | "isLoaded">;
  /** An empty name stands for all services. Undefined while that is not known. */
  readonly mayDiscover: (service: string) => boolean | undefined;
  readonly domain: string;
  readonly ttlSeconds: number;
}

export class Zone {
  readonly #parts: ZoneParts;
  readonly #domain: readonly string[];
  readonly #suffix: string;
  readonly #services: ServiceRecords;
  readonly #reverse = new ReverseNames();
  #start: { readonly serial: number; readonly record: DnsRecord } | undefined;

  constructor(parts: ZoneParts) {
    this.#parts = parts;
    this.#domain = parts.domain.split(".");
    this.#suffix = `${DATACENTER}.${parts.domain}`;
    this.#services = new ServiceRecords(this.#suffix, parts.ttlSeconds);
  }

  find({ labels, refusal, type: asked }: Query): Finding {
    if (refusal !== undefined) return { code: refusal, answers: [] };
    const labelsBefore = labels.length - this.#domain.length;
    const isOurs = this.#domain.every((label, at) => labels[labelsBefore + at] === label);
    const isReverse = asked === TYPES.PTR && labels.at(-1) === "arpa";
    if (!(isOurs || isReverse) || TRANSFERS.includes(asked)) return REFUSED;
    const { mayDiscover, registry } = this.#parts;
    // A resolver would take NXDOMAIN as the truth.
    if (!registry.isLoaded || mayDiscover("") === undefined) return FAILED;
    if (!isOurs) return this.#pointer(registry.catalog(), labels);
    // RFC 8482 lets one type stand for all.
    const found = this.#records(
      labels.slice(0, labelsBefore),
      asked === TYPES.ANY ? TYPES.A : asked,
    );
    if (found !== undefined && found.length > 0) return { code: "NOERROR", answers: found };
    const authority = { record: this.#startOfAuthority(), labelsBefore };
    return { code: found === undefined ? "NXDOMAIN" : "NOERROR", answers: [], authority };
  }

  #records(own: readonly string[], type: number): Found {
    if (own.length === 0) return this.#apex(type);
    const labels = own.at(-1) === DATACENTER ? own.slice(0, -1) : own;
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
    if (labels.length === 1) return this.#tagged(last, undefined, type);
    // Both a tag and a name may have dots.
    return (
      this.#tagged(last, labels.slice(0, -1).join("."), type) ??
      this.#tagged(labels.join("."), undefined, type)
    );
  }

  #tagged(name: string, tag: string | undefined, type: number): Found {
    const { mayDiscover, registry } = this.#parts;
    return mayDiscover(name) ? this.#services.of(registry.available(name), tag, type) : undefined;
  }

  #node(name: string, type: number): Found {
    const { registry, ttlSeconds: ttl } = this.#parts;
    const node = registry.catalog().node(name);
    if (node === undefined || !this.#isShown(node)) return undefined;
    if (type !== TYPES.TXT) return matching(addressRecord(node.address, ttl), type);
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
    const { mayDiscover, registry, ttlSeconds: ttl } = this.#parts;
    if (type === TYPES.SOA) return [this.#startOfAuthority()];
    if (type !== TYPES.NS || !mayDiscover(MEMBERS)) return [];
    const records = registry
      .available(MEMBERS)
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
    const { mayDiscover, ttlSeconds: ttl } = this.#parts;
    const holder = this.#reverse.holderOf(catalog, labels);
    if (holder === undefined) return REFUSED;
    const isShown =
      "node" in holder ? this.#isShown(catalog.node(holder.node)) : mayDiscover(holder.service);
    if (!isShown) return REFUSED;
    const data = `${"node" in holder ? `${holder.node}.node` : `${holder.service}.service`}.${this.#suffix}`;
    return { code: "NOERROR", answers: [recordOf({ name: ".", type: "PTR", ttl, data })] };
  }

  /** A node is known to whoever may discover something on it. */
  #isShown(node: RegistryNode | undefined): boolean {
    const { mayDiscover, registry } = this.#parts;
    if (node === undefined || mayDiscover("")) return node !== undefined;
    for (const { service } of registry.catalog().instancesOf(node.name))
      if (mayDiscover(service)) return true;
    return false;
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
