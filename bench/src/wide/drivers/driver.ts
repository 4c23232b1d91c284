/** What the features ask of an interface. Each driver has the methods that its interface offers. */

export const HOST = "127.0.0.1";
/** Of leases, sessions and checks, so that none ends during a run. */
export const TTL_SECONDS = 3_600;

/** One member or agent on loopback. */
export interface Endpoint {
  readonly httpPort: number;
  readonly etcdPort: number;
  readonly dnsPort: number;
  readonly token?: string | undefined;
  /** Set if the ports speak TLS: to the CA of Caucus, or empty for a peer. */
  readonly ca?: string | undefined;
  /** The `caucus` command of the build that is measured. */
  readonly program?: string | undefined;
}

export interface Pair {
  readonly key: string;
  readonly value: string;
}

export interface Entry extends Pair {
  readonly revision: number;
  /** The value before an event, if the watch has asked for it. */
  readonly previous?: string | undefined;
}

/** Decodes an answer that has arrived. It is called once the clock has stopped. */
export type Later<Value> = () => Value;

/** The same keys in two forms, since Consul's API has no pages, and reads a `folder` instead. */
export interface Page {
  readonly prefix: string;
  readonly after: string;
  readonly limit: number;
  readonly folder: string;
  readonly revision?: number | undefined;
  readonly isNamesOnly?: boolean | undefined;
}

export interface Transaction {
  readonly reads?: readonly Page[];
  readonly puts?: readonly Pair[];
  readonly lease?: string | undefined;
}

export interface Watches {
  /** A name that ends in a slash is a prefix. */
  readonly names: readonly string[];
  readonly revision?: number | undefined;
  readonly hasPrevious?: boolean | undefined;
  arrived(events: number): void;
  failed(error: unknown): void;
}

export interface Instance {
  readonly service: string;
  readonly id: string;
  readonly address: string;
  readonly port: number;
}

export interface Listed {
  readonly index: number;
  readonly instances: Later<Instance[]>;
}

/** One client. Every method rejects if its call is refused. */
export interface Driver {
  put(pair: Pair): Promise<unknown>;
  get(key: string): Promise<Entry | undefined>;
  /** Writes only if the key is still at this revision, and says whether it was. */
  swap(pair: Pair, revision: number): Promise<boolean>;
  remove(key: string): Promise<unknown>;
  removeAll(prefix: string): Promise<unknown>;
  list(page: Page): Promise<Later<Pair[]>>;
  /** All keys of a prefix in one call. */
  export(prefix: string): Promise<Later<Pair[]>>;
  import(pairs: readonly Pair[]): Promise<unknown>;
  folders(prefix: string): Promise<Later<string[]>>;
  count(prefix: string, revision?: number): Promise<Later<number>>;
  transact(transaction: Transaction): Promise<Later<Pair[]>>;
  /** Resolves once all are open, with the events of each. They end when the driver closes. */
  watch(watches: Watches): Promise<Later<Entry[][]>>;
  /** For a command, which can't tell that its watch is open: runs until it has printed so many events. */
  replay(prefix: string, revision: number, events: number): Promise<Later<Pair[]>>;
  /** A blocking query, which gives the key's next value. */
  nextValue(key: string, revision: number): Promise<string | undefined>;
  grant(): Promise<string>;
  renew(lease: string): Promise<unknown>;
  revoke(lease: string): Promise<unknown>;
  lock(name: string, lease: string, work: () => Promise<void>): Promise<void>;
  /** Only an interface that can read the past has this. */
  compact(revision: number): Promise<unknown>;
  hash(): Promise<number>;
  /** Resolves with its bytes. */
  backup(): Promise<number>;
  /** With a TTL check that passes, where the interface can give it one. */
  register(instance: Instance): Promise<unknown>;
  heartbeat(instance: Instance): Promise<unknown>;
  deregister(instance: Instance): Promise<unknown>;
  healthy(service: string): Promise<Listed>;
  /** A blocking query. */
  nextHealthy(service: string, index: number): Promise<Listed>;
  services(): Promise<Later<string[]>>;
  /** The addresses in A records, or the ports in SRV records. */
  resolve(service: string, type: "A" | "SRV"): Promise<Later<string[]>>;
  close(): void;
}

export type Ability = keyof Driver;
export type DriverClass = new (endpoint: Endpoint) => Partial<Driver> & Pick<Driver, "close">;

export function base64(text: string): string {
  return Buffer.from(text, "latin1").toString("base64");
}

export function fromBase64(text: string | null | undefined): string {
  return Buffer.from(text ?? "", "base64").toString("latin1");
}

/** The first key after all that have this prefix, which ends in a slash. */
export function endOf(prefix: string): string {
  return `${prefix.slice(0, -1)}0`;
}
