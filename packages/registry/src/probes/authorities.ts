/** The certificate authorities that checks trust: those of the system, found as Go does, and those of Node.js. */
import { readdir, readFile, stat } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { createSecureContext, rootCertificates, type SecureContext } from "node:tls";

/** The variables of the environment that name authorities. */
export type AuthorityPaths = {
  readonly [Name in "SSL_CERT_FILE" | "SSL_CERT_DIR" | "NODE_EXTRA_CA_CERTS"]?: string | undefined;
};

/** Each system has one of these. */
const BUNDLES: readonly string[] = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/tls/cacert.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
const DIRECTORIES: readonly string[] = ["/etc/ssl/certs", "/etc/pki/tls/certs"];
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** Passes over what can't be read, because most of the usual places don't exist on any one system. */
export async function loadAuthorities(paths: AuthorityPaths): Promise<SecureContext> {
  const found = new Set(rootCertificates);
  const read = async (path: string): Promise<boolean> => {
    const text = await textOf(path).catch(() => "");
    for (const [certificate] of text.matchAll(CERTIFICATE)) found.add(certificate);
    return text !== "";
  };
  for (const path of paths.SSL_CERT_FILE ? [paths.SSL_CERT_FILE] : BUNDLES) {
    if (await read(path)) break;
  }
  for (const directory of paths.SSL_CERT_DIR ? paths.SSL_CERT_DIR.split(delimiter) : DIRECTORIES) {
    for (const name of await readdir(directory).catch(() => [])) await read(join(directory, name));
  }
  // Node.js leaves its extra authorities out of a context that has a list of its own.
  if (paths.NODE_EXTRA_CA_CERTS) await read(paths.NODE_EXTRA_CA_CERTS);
  return createSecureContext({ ca: [...found] });
}

async function textOf(path: string): Promise<string> {
  return (await stat(path)).isFile() ? (await readFile(path)).toString("latin1") : "";
}
