/** Secures a node if it has a secret, and keeps one without a secret from facing a network. */

import { setTimeout as sleep } from "node:timers/promises";
import {
  CaucusError,
  type IpNetwork,
  isLoopback,
  type Logger,
  parseAddress,
  parseNetwork,
} from "@caucus/base";
import { resolveHost } from "@caucus/base/resolve-host";
import { type Environment, readSecretRing, readSmallFile, secretSourceOf } from "@caucus/cli-base";
import { identityIn } from "@caucus/node";
import {
  checkCertifiedKey,
  formatKeyId,
  NodeSecurity,
  parseCertificates,
  parseRevocationLists,
  parseSecretRing,
  type SecurityMaterial,
} from "@caucus/security";
import { defaultDataDir } from "./options/member-settings.ts";
import type { NodeFlags } from "./options/node-schema.ts";
import { type Addresses, isUnspecified, listenersOf } from "./options/resolve-addresses.ts";
import type { SecurityFlags } from "./options/security-schema.ts";

/** How often the files are read and the certificate's age is checked, in ms. */
const RELOAD_MS = 1_000;

/** How often warnings are repeated in the log, in ms. */
const REMIND_MS = 3_600_000;

type DirectoryFlags = Partial<Pick<NodeFlags, "dataDir" | "id" | "storage">>;

export interface SecurityStart {
  readonly flags: SecurityFlags & DirectoryFlags & Partial<Pick<NodeFlags, "httpHosts">>;
  readonly environment: Environment;
  readonly addresses: Addresses;
  /** The names under which clients reach the node. */
  readonly hosts: readonly string[];
  readonly logger: Logger;
  /** Ends the reloading and the reminders. */
  readonly signal: AbortSignal;
}

/** Options for the node's HTTP server. */
export interface Protection {
  readonly security: NodeSecurity | undefined;
  readonly isInsecure: boolean;
}

/** Rejects with CaucusError `invalid_argument`. */
export async function startSecurity(start: SecurityStart): Promise<Protection> {
  const { environment, flags, hosts, logger, signal } = start;
  const source = secretSourceOf(flags, environment);
  const files = new SecurityFiles(flags, source?.kind === "variable" ? undefined : source?.path);
  const ring = await readSecretRing(flags, environment);
  const networks = flags.plainHttpNetworks.flatMap((text) => text.split(",").map(networkOf));
  if (ring === undefined) {
    if (networks.length > 0 || flags.tlsMinVersion !== "1.2") {
      const option = networks.length > 0 ? "--plain-http-networks" : "--tls-min-version";
      throw invalid(`${option} needs a secret: add --secret-file FILE`);
    }
    if (files.isEmpty && flags.securityMode !== "mixed") return await startWithoutSecret(start);
    throw invalid("certificate files and --security-mode need a secret: add --secret-file FILE");
  }
  if (flags.insecure)
    throw invalid("--insecure is for nodes without a secret, and this one has one");
  const mode = flags.securityMode;
  if (flags.clientCertAuth && mode === "mixed")
    throw invalid(
      "--client-cert-auth can't be given with --security-mode mixed, which keeps nobody out",
    );
  const security = await NodeSecurity.create({
    ring,
    ...(await files.load()),
    clientNames: flags.clientAllowedNames,
    requiresCertificate: flags.clientCertAuth,
    plainNetworks: networks,
    minVersion: `TLSv${flags.tlsMinVersion}`,
    mode,
    hosts,
    served: { own: dialedHosts(start.addresses, networks), aliases: flags.httpHosts ?? [] },
    logger,
  });
  if (!security.hasCertificate && flags.clientCertAuth)
    throw invalid(
      "with an agent secret, --client-cert-auth needs --tls-cert-file and --tls-key-file",
    );
  if (!security.hasCertificate) await refuseOpenAgent(start.addresses, networks);
  logger.info("security is on", {
    mode,
    keyIds: security.ring.map(({ keyId }) => formatKeyId(keyId)).join(),
    ...(networks.length > 0 && { plainHttpNetworks: flags.plainHttpNetworks.join() }),
  });
  void repeat(RELOAD_MS, signal, async () => {
    await files.reload(security, logger);
    await security.renew();
  });
  void repeat(REMIND_MS, signal, () => {
    for (const warning of security.warnings()) logger.warn(warning);
  });
  return { security, isInsecure: false };
}

async function startWithoutSecret({
  addresses,
  flags,
  logger,
  signal,
}: SecurityStart): Promise<Protection> {
  const open = await firstBeyondLoopback(Object.values(addresses).flat());
  const isGuarded = await hasGuardedDirectory(flags);
  if (open === undefined && !isGuarded) return { security: undefined, isInsecure: false };
  const danger = `without a secret, whoever reaches ${open ?? "this node"} can read and change everything`;
  if (isGuarded && !flags.insecure) {
    throw invalid(
      `the data directory was imported from a store that may have kept clients out, and ${danger}: run "caucus secret create > secret" and add --secret-file secret, or add --insecure`,
    );
  }
  if (!flags.insecure) {
    throw invalid(
      `${danger}: run "caucus secret create > secret" and add --secret-file secret, or use only loopback addresses such as 127.0.0.1, or add --insecure`,
    );
  }
  void repeat(REMIND_MS, signal, () => logger.warn(`--insecure: ${danger}`));
  return { security: undefined, isInsecure: true };
}

/** N182. If the identity can't be read, opening the directory says why. */
async function hasGuardedDirectory({ dataDir, id, storage }: DirectoryFlags): Promise<boolean> {
  if (id === undefined || storage === "memory") return false;
  const identity = await identityIn(dataDir ?? defaultDataDir(id)).catch(() => undefined);
  return identity?.isGuarded === true;
}

/** H133: its clients would send their tokens over the network in clear. */
async function refuseOpenAgent(addresses: Addresses, plain: readonly IpNetwork[]): Promise<void> {
  // On all interfaces, the two ends of each connection decide.
  const isPlain = (ip: string): boolean =>
    isLoopback(ip) || plain.some(({ has }) => has(ip) || isUnspecified(ip));
  const api = await firstBeyondLoopback(listenersOf(addresses).api, isPlain);
  if (api === undefined) return;
  throw invalid(
    plain.length > 0
      ? `an agent secret can't issue a certificate for ${api}, which lies in none of --plain-http-networks; add its network, or listen elsewhere`
      : `an agent secret can't issue a certificate for ${api}: serve clients on loopback (--listen 127.0.0.1:PORT --gossip-addr ${api}), add --tls-cert-file and --tls-key-file, or use the cluster secret; for containers on a bridge, name its network in --plain-http-networks`,
  );
}

/** Where clients expect the node's certificate. */
function dialedHosts(addresses: Addresses, plain: readonly IpNetwork[]): string[] {
  const { moreApi = [], moreEtcd = [], publicApi, publicEtcd = "" } = addresses;
  return [publicApi, publicEtcd, ...moreApi, ...moreEtcd]
    .flatMap((address) => parseAddress(address)?.host ?? [])
    .filter((host) => !isUnspecified(host) && !plain.some(({ has }) => has(host)));
}

function networkOf(text: string): IpNetwork {
  const network = parseNetwork(text.trim());
  if (network !== undefined && text.trim().endsWith("/0"))
    throw invalid(
      `--plain-http-networks ${text} would take tokens in the clear from everywhere; name the network of a bridge`,
    );
  if (network !== undefined) return network;
  throw invalid(
    `--plain-http-networks must be networks like 172.17.0.0/16 or fd00::/64, not ${JSON.stringify(text)}`,
  );
}

/** A name that can't be resolved here may well mean something to other machines. */
export async function firstBeyondLoopback(
  addresses: readonly string[],
  isNear: (ip: string) => boolean = isLoopback,
): Promise<string | undefined> {
  for (const address of new Set(addresses)) {
    const ips = await resolveHost(parseAddress(address)?.host ?? address).catch(() => [""]);
    if (!ips.every(isNear)) return address;
  }
  return undefined;
}

/** Runs `work` now, and again `pauseMs` after each run. */
async function repeat(pauseMs: number, signal: AbortSignal, work: () => unknown): Promise<void> {
  while (!signal.aborted) {
    await work();
    await sleep(pauseMs, undefined, { ref: false });
  }
}

function invalid(message: string): CaucusError {
  return new CaucusError("invalid_argument", message);
}

// The files from which a node takes its secret and its certificates. They are polled and compared
// by content: Kubernetes replaces them by swapping a symbolic link, which file watches miss.

/** Files that only make sense together, such as a certificate and its key. */
interface FileGroup {
  readonly paths: readonly string[];
  readonly parse: (texts: readonly string[]) => Partial<SecurityMaterial>;
  /** For a file that may be binary. */
  readonly decode: ((bytes: Buffer) => string) | undefined;
  /** The content that is in use. */
  taken?: string;
}

export class SecurityFiles {
  readonly #groups: FileGroup[] = [];

  constructor(flags: SecurityFlags, secretPath: string | undefined) {
    this.#add([secretPath], ([text = ""]) => ({ ring: parseSecretRing(text, "the file") }));
    this.#add([flags.tlsCertFile, flags.tlsKeyFile], ([cert = "", key = ""]) => {
      checkCertifiedKey({ cert, key }, Date.now());
      return { server: { cert, key } };
    });
    this.#add([flags.clientCaFile], ([clientCa = ""]) => {
      parseCertificates(clientCa);
      return { clientCa };
    });
    this.#add(
      [flags.clientCrlFile],
      ([bytes = ""]) => ({ revocationLists: parseRevocationLists(Buffer.from(bytes, "latin1")) }),
      (bytes) => bytes.toString("latin1"),
    );
    this.#add(
      [flags.peerCertFile, flags.peerKeyFile, flags.peerCaFile],
      ([cert = "", key = "", ca = ""]) => {
        checkCertifiedKey({ cert, key }, Date.now());
        parseCertificates(ca);
        return { peer: { cert, key, ca, allowedNames: flags.peerAllowedNames } };
      },
    );
  }

  get isEmpty(): boolean {
    return this.#groups.length === 0;
  }

  /** Reads all files for the first time. Rejects with CaucusError `invalid_argument`. */
  async load(): Promise<Partial<SecurityMaterial>> {
    const material = {};
    for (const group of this.#groups)
      await takeChange(group, (parts) => Object.assign(material, parts));
    return material;
  }

  /** Passes on what has changed. A group that can't be used is reported, and holds up no other. */
  async reload(security: NodeSecurity, logger: Logger): Promise<void> {
    for (const group of this.#groups) {
      const name = group.paths.join(" and ");
      try {
        if (await takeChange(group, (parts) => security.update(parts)))
          logger.info(`reloaded ${name}`);
        security.noteReload(name, undefined);
      } catch (thrown) {
        security.noteReload(name, CaucusError.from(thrown).message);
      }
    }
  }

  #add(
    paths: readonly (string | undefined)[],
    parse: FileGroup["parse"],
    decode?: FileGroup["decode"],
  ): void {
    if (paths.every((path) => path !== undefined)) this.#groups.push({ paths, parse, decode });
  }
}

/** Returns false if the files are as they were. */
async function takeChange(
  group: FileGroup,
  use: (parts: Partial<SecurityMaterial>) => unknown,
): Promise<boolean> {
  const texts: string[] = [];
  for (const path of group.paths) texts.push(await readSmallFile(path, group.decode));
  if (texts.join() === group.taken) return false;
  try {
    await use(group.parse(texts));
  } catch (thrown) {
    const { message } = CaucusError.from(thrown);
    throw new CaucusError(
      "invalid_argument",
      `${group.paths.join(" and ")} can't be used: ${message}`,
    );
  }
  group.taken = texts.join();
  return true;
}
