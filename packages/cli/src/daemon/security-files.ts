/**
 * The files from which a node takes its secret and its certificates. They are polled and compared
 * by content: Kubernetes replaces them by swapping a symbolic link, which file watches miss.
 */
import { CaucusError, type Logger } from "@caucus/base";
import {
  checkCertifiedKey,
  type NodeSecurity,
  parseCertificates,
  parseSecretRing,
  type SecurityMaterial,
} from "@caucus/security";
import { optionName } from "../framework/command/option-schema.ts";
import { readSmallFile } from "../framework/secret-source.ts";
import type { SecurityFlags } from "../options/security-schema.ts";

/** Files that only make sense together, such as a certificate and its key. */
interface FileGroup {
  readonly paths: readonly string[];
  readonly parse: (texts: readonly string[]) => Partial<SecurityMaterial>;
  /** The content that is in use. */
  taken?: string;
}

export class SecurityFiles {
  readonly #groups: FileGroup[] = [];

  /** @throws CaucusError `invalid_argument` if an option lacks another that belongs to it. */
  constructor(flags: SecurityFlags, secretPath: string | undefined) {
    requireTogether(flags, ["tlsCertFile", "tlsKeyFile"]);
    requireTogether(flags, ["peerCertFile", "peerKeyFile", "peerCaFile", "peerAllowedNames"]);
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

  #add(paths: readonly (string | undefined)[], parse: FileGroup["parse"]): void {
    if (paths.every((path) => path !== undefined)) this.#groups.push({ paths, parse });
  }
}

/** Returns false if the files are as they were. */
async function takeChange(
  group: FileGroup,
  use: (parts: Partial<SecurityMaterial>) => unknown,
): Promise<boolean> {
  const texts: string[] = [];
  for (const path of group.paths) texts.push(await readSmallFile(path));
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

function requireTogether(flags: SecurityFlags, fields: readonly (keyof SecurityFlags)[]): void {
  const isGiven = (field: keyof SecurityFlags): boolean => String(flags[field] ?? "") !== "";
  const [given, missing] = [fields.find(isGiven), fields.find((field) => !isGiven(field))];
  if (given === undefined || missing === undefined) return;
  throw new CaucusError(
    "invalid_argument",
    `--${optionName(given)} needs --${optionName(missing)}`,
  );
}
