/**
 * What all parts of a secured node share: its mode, its secrets, and both ends of TLS. It reads no
 * file and has no timer of its own: its owner calls `update` and `renew`.
 */
import { once } from "node:events";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { connect, type TLSSocket } from "node:tls";
import { CaucusError, isLoopback, type Logger, silentLogger } from "@caucus/base";
import { DAY_MS } from "../certificates/authority.ts";
import { pemBlocks, type ServedHosts } from "../certificates/own-certificates.ts";
import type { SecretRing } from "../secrets/secret-ring.ts";
import { RefusedPeers } from "./refused-peers.ts";
import type { SecurityMaterial, SecurityMode } from "./security-material.ts";
import {
  type HandshakeFailure,
  type HandshakeOptions,
  servedSecretOf,
  TlsAcceptor,
} from "./tls-acceptor.ts";
import {
  type CertificateSubject,
  createTlsContexts,
  PEER_SERVER_NAME,
  type TlsContexts,
} from "./tls-contexts.ts";
import { identify, type TlsIdentity } from "./tls-identity.ts";

/** The age at which a derived certificate is replaced; it is valid for 30 days. */
const RENEW_AFTER_MS = 7 * DAY_MS;

/** Less than the 30 days at which ACME clients usually renew, so that those raise no warning. */
const WARN_BEFORE_MS = 21 * DAY_MS;
/** Short-lived certificates are usually renewed while a third or half of their lifetime is left. */
const WARN_BEFORE_SHARE = 1 / 4;

const SWAPPED =
  "this node uses another secret: clients that were served the old one's certificate must connect again, and need the new CA";

export interface NodeSecurityOptions extends SecurityMaterial {
  /** Default `required`. */
  readonly mode?: SecurityMode;
  /** Names and IP addresses for the derived certificate, besides those of loopback. */
  readonly hosts?: readonly string[];
  /** What the operator's server certificate must be valid for. Default nothing. */
  readonly served?: ServedHosts;
  readonly logger?: Logger;
  /** The wall clock. Default `Date.now`. */
  readonly nowMs?: () => number;
}

export interface SecurityCounts {
  readonly plaintextOpen: number;
  readonly plaintextRefused: number;
  readonly handshakeFailures: Readonly<Record<HandshakeFailure, number>>;
  readonly reloadFailures: number;
  /** By use, in ms since the epoch. */
  readonly certificateEnds: ReadonlyMap<string, number>;
  /** Of the same certificates, from their begin to their end, in ms. */
  readonly certificateLifetimes?: ReadonlyMap<string, number>;
}

export class NodeSecurity {
  readonly refusedPeers: RefusedPeers;
  readonly #logger: Logger;
  readonly #nowMs: () => number;
  readonly #acceptor: TlsAcceptor;
  readonly #listeners = new Set<() => void>();
  readonly #plain = new Set<Duplex>();
  readonly #reloadProblems = new Map<string, string>();
  #mode: SecurityMode;
  #subject: CertificateSubject;
  #contexts: TlsContexts;
  #updating: Promise<unknown> = Promise.resolve();
  #plaintextRefused = 0;
  #reloadFailures = 0;

  static async create(options: NodeSecurityOptions): Promise<NodeSecurity> {
    const {
      hosts = [],
      logger = silentLogger,
      mode = "required",
      nowMs = () => Date.now(),
      served = { own: [], aliases: [] },
      ...material
    } = options;
    const subject = { hosts, served, memberKey: undefined };
    const contexts = await createTlsContexts(material, subject, nowMs());
    return new NodeSecurity(mode, subject, contexts, logger, nowMs);
  }

  private constructor(
    mode: SecurityMode,
    subject: CertificateSubject,
    contexts: TlsContexts,
    logger: Logger,
    nowMs: () => number,
  ) {
    this.#mode = mode;
    this.#subject = subject;
    this.#contexts = contexts;
    this.#logger = logger;
    this.#nowMs = nowMs;
    this.#acceptor = new TlsAcceptor(contexts);
    this.refusedPeers = new RefusedPeers(logger);
  }

  get mode(): SecurityMode {
    return this.#mode;
  }

  get ring(): SecretRing {
    return this.#contexts.material.ring;
  }

  /** False for a node with an agent secret, unless it was given a certificate. */
  get hasCertificate(): boolean {
    return this.#contexts.serverOptions.cert !== undefined;
  }

  /** Whether a client needs a certificate, whatever other credential it has. */
  get requiresCertificate(): boolean {
    return this.#contexts.material.requiresCertificate === true;
  }

  /** Whether it may have clients beyond loopback that show no certificate. */
  get isOpenToNetwork(): boolean {
    const { plainNetworks = [] } = this.#contexts.material;
    return plainNetworks.length > 0 || (this.hasCertificate && !this.requiresCertificate);
  }

  /** The CA certificates of all secrets in the ring, as PEM. */
  get authorities(): string {
    return this.#contexts.authorities;
  }

  /** What decides whom this node believes, by the names of the flags. Nothing in it is secret. */
  get settings(): Readonly<Record<string, string>> {
    const { clientCa, clientNames, peer, revocationLists, ring } = this.#contexts.material;
    const setOf = (items: readonly unknown[] = []): string => [...new Set(items)].sort().join();
    const authoritiesOf = (pem = ""): string =>
      setOf(pemBlocks(pem).map((block) => block.replace(/\s/g, "")));
    return {
      "secret-file": setOf(ring.map(({ keyId }) => keyId)),
      "client-ca-file": authoritiesOf(clientCa),
      "client-cert-auth": String(this.requiresCertificate),
      "tls-min-version": String(this.#contexts.serverOptions.minVersion),
      "client-crl-file": setOf(revocationLists?.map(({ digest }) => digest)),
      "client-allowed-names": setOf(clientNames),
      "peer-ca-file": authoritiesOf(peer?.ca),
      "peer-allowed-names": setOf(peer?.allowedNames.map((name) => name.toLowerCase())),
    };
  }

  /**
   * Calls `listener` after the mode, the ring or the operator's certificates for members have
   * changed. The returned function ends that.
   */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * Calls `outdated` once this node uses another secret than the one whose certificate the client of
   * this connection was served, at once if that is so already.
   */
  whenOutdated(socket: Duplex, outdated: () => void): void {
    const keyId = servedSecretOf(socket);
    if (keyId === undefined) return;
    const look = (): void => {
      if (this.ring[0].keyId === keyId) return;
      forget();
      outdated();
    };
    const forget = this.onChange(look);
    socket.once("close", forget);
    look();
  }

  /** Raises the mode to `required`, and closes all plain connections. Nothing lowers it again. */
  require(): void {
    if (this.#mode === "required") return;
    this.#mode = "required";
    this.#logger.info("the cluster requires security, so this node leaves mixed mode");
    for (const socket of this.#plain) socket.destroy();
    this.#changed();
  }

  /** Makes the node's certificate that of the member with this key. */
  async certify(memberKey: string): Promise<void> {
    if (this.ring[0].kind === "agent") {
      throw new CaucusError(
        "invalid_argument",
        "a node with --id needs the cluster secret: an agent secret only allows gossip",
      );
    }
    this.#subject = { ...this.#subject, memberKey };
    await this.update({});
  }

  /** Replaces the given parts, and issues a new certificate. If it rejects, nothing has changed. */
  update(parts: Partial<SecurityMaterial>): Promise<void> {
    const updated = this.#updating.then(async () => {
      const material = { ...this.#contexts.material, ...parts };
      if (material.ring[0].kind !== this.ring[0].kind) {
        throw new CaucusError(
          "invalid_argument",
          `this node was started with ${this.ring[0].kind} secrets, and takes no other kind`,
        );
      }
      const contexts = await createTlsContexts(material, this.#subject, this.#nowMs());
      if (material.ring[0].keyId !== this.ring[0].keyId && material.ring[0].kind !== "agent")
        this.#logger.info(SWAPPED);
      this.#acceptor.use(contexts);
      this.#contexts = contexts;
      if (parts.server !== undefined) for (const flaw of contexts.flaws) this.#logger.warn(flaw);
      if (parts.ring !== undefined || parts.peer !== undefined) this.#changed();
    });
    this.#updating = updated.catch(() => {});
    return updated;
  }

  /** Issues a new certificate if it is due, a CA has ended or the clock was set back. Connections stay open. */
  async renew(): Promise<void> {
    const ageMs = this.#nowMs() - this.#contexts.issuedAtMs;
    const isStale = this.#nowMs() >= this.#contexts.staleAtMs;
    if (ageMs < 0 || ageMs >= RENEW_AFTER_MS || isStale) await this.update({});
  }

  /** Records why the latest content of `source` can't be used; undefined if it can. */
  noteReload(source: string, problem: string | undefined): void {
    if (problem === undefined) {
      this.#reloadProblems.delete(source);
      return;
    }
    const warning = `${problem}; the node keeps using what it had`;
    if (this.#reloadProblems.get(source) === warning) return;
    this.#reloadProblems.set(source, warning);
    this.#reloadFailures++;
    this.#logger.error(warning);
  }

  /** Calls `secured` after the handshake. If that fails, closes `socket` instead. */
  accept(socket: Duplex, secured: (socket: TLSSocket) => void, options?: HandshakeOptions): void {
    this.#acceptor.accept(socket, secured, options);
  }

  /** Call when the connection on top of `socket` has passed the limits of its port. */
  admitted(socket: Duplex): void {
    this.#acceptor.admitted(socket);
  }

  /** Whether a connection without TLS may be served. If not, the caller must close it. */
  admitPlain(socket: Duplex & Partial<Pick<Socket, "localAddress" | "remoteAddress">>): boolean {
    const { remoteAddress: client = "" } = socket;
    const { plainNetworks = [] } = this.#contexts.material;
    // H133: such a client still needs a credential.
    if (!this.hasCertificate && isLoopback(client)) return true;
    if (plainNetworks.some(({ has }) => has(client) && has(socket.localAddress ?? ""))) return true;
    // Only its networks have let such an agent listen beyond loopback, so they bind it in mixed mode too.
    if (this.#mode === "required" || (!this.hasCertificate && plainNetworks.length > 0)) {
      this.#plaintextRefused++;
      return false;
    }
    this.#plain.add(socket);
    socket.once("close", () => this.#plain.delete(socket));
    return true;
  }

  /**
   * Starts TLS on a connection to another member. The caller must judge the identity before it
   * sends anything. Rejects with the error of the socket.
   */
  async connect(
    plain: Duplex,
    timeoutMs: number,
  ): Promise<{ readonly socket: TLSSocket; readonly identity: TlsIdentity }> {
    const { material, peer } = this.#contexts;
    const socket = connect({
      socket: plain,
      secureContext: peer,
      servername: PEER_SERVER_NAME,
      ALPNProtocols: ["h2"],
      // A member is known by its key, not its address. `identify` reads the result of the
      // verification, and can say what is wrong with the certificate.
      checkServerIdentity: () => undefined,
      rejectUnauthorized: false,
    });
    socket.on("error", () => socket.destroy());
    await once(socket, "secureConnect", { signal: AbortSignal.timeout(timeoutMs) });
    return { socket, identity: identify(socket, material, true) };
  }

  /** The number of incoming connections that would be closed if this secret were removed. */
  connectionsUnder(keyId: number): number {
    return this.#acceptor.connectionsUnder(keyId);
  }

  counts(): SecurityCounts {
    const ends = [...this.#contexts.ends];
    return {
      plaintextOpen: this.#plain.size,
      plaintextRefused: this.#plaintextRefused,
      handshakeFailures: { ...this.#acceptor.failures },
      reloadFailures: this.#reloadFailures,
      certificateEnds: new Map(ends.map(([use, { endMs }]) => [use, endMs])),
      certificateLifetimes: new Map(ends.map(([use, { lifetimeMs }]) => [use, lifetimeMs])),
    };
  }

  /** What an operator should attend to, as sentences. */
  warnings(): readonly string[] {
    const nowMs = this.#nowMs();
    const ending = [...this.#contexts.ends].filter(
      ([, { endMs, lifetimeMs }]) =>
        endMs - nowMs < Math.min(WARN_BEFORE_MS, lifetimeMs * WARN_BEFORE_SHARE),
    );
    return [
      ...(this.#mode === "mixed" ? ["security is in mixed mode, which keeps nobody out"] : []),
      ...ending.map(
        ([use, { endMs }]) =>
          `the ${use} certificate ${endMs < nowMs ? "expired" : "expires"} at ${new Date(endMs).toISOString()}`,
      ),
      ...this.#contexts.flaws,
      ...this.#reloadProblems.values(),
      ...this.refusedPeers.warnings(),
    ];
  }

  #changed(): void {
    for (const listener of this.#listeners) listener();
  }
}
