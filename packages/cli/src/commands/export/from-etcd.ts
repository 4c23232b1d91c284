/** `caucus import --from-etcd`: makes the first node of a new cluster from a running etcd. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { resolve } from "node:path";
import { CaucusError, formatAddress, parseAddress } from "@caucus/base";
import { type NodeTransportOptions, nodeTransport } from "@caucus/client";
import { EtcdSource } from "@caucus/etcd/source";
import { type Imported, importStore } from "@caucus/node";
import type { CommandContext } from "../../framework/command/command.ts";
import { type Exit, ExitError } from "../../framework/command/exit-codes.ts";
import { createProgressBar } from "../../framework/progress-bar.ts";
import { readSmallFile } from "../../framework/secret-source.ts";
import { newClusterText } from "../backup/backup-text.ts";
import { interruptible } from "../backup/interruptible.ts";
import { directoryFailed } from "../backup/restore-command.ts";
import { print } from "../client/output.ts";
import { tableText } from "../client/table-text.ts";
import type { FromEtcdFlags } from "./from-etcd-schema.ts";
import { isObject, jsonOf } from "./imported-keys.ts";
import { keysText } from "./key-lines.ts";

interface Flags extends FromEtcdFlags {
  readonly dryRun: boolean;
  readonly json: boolean;
  readonly timeoutMs: number;
}

const V2_TIMEOUT_MS = 3_000;
/** What the v2 API answers if its own authentication is on. */
const V2_UNAUTHORIZED = 110;

const ADVICE: Readonly<Record<string, string>> = {
  unavailable:
    "Check the address, http or https, --etcd-ca-file, --etcd-cert-file and --timeout-ms",
  permission_denied: "--etcd-user or --etcd-cert-file must name a user that may read all keys",
  compacted: "Stop the programs that compact etcd, such as kube-apiserver",
};

export async function importFromEtcd(flags: Flags, context: CommandContext): Promise<Exit> {
  const { dataDir, dryRun, timeoutMs } = flags;
  if (dataDir === undefined && !dryRun)
    throw usage("--from-etcd needs --data-dir DIR, which becomes the first node of a new cluster");
  const directory = resolve(dataDir ?? "");
  const target = dryRun ? undefined : { directory, label: flags.id, engine: flags.storage };
  const url = urlOf(flags);
  const access = { url, timeoutMs, tls: await tlsOf(flags), user: await userOf(flags) };
  const bar = createProgressBar({ sink: context.stderr });
  const imported = await interruptible(async (signal) => {
    const source = new EtcdSource({ ...access, signal });
    try {
      return await importStore(source, target, {
        signal,
        onProgress: (step, keys, total) => bar.update(keys, total, `${step} ${keysText(keys)}`),
      });
    } finally {
      bar.end();
      source.close();
    }
  }).catch((thrown) => {
    const { code, message } = CaucusError.from(thrown);
    if (!message.startsWith("etcd at ")) return directoryFailed(directory, thrown);
    const advice = code in ADVICE ? `${ADVICE[code]}. ` : "";
    throw new CaucusError(code, `${message}. ${advice}Nothing was saved, so you can try again`);
  });
  print(context, flags, imported, importedText(imported, url, directory));
  const warning = await v2Warning(url, access.tls);
  if (warning !== undefined) context.stderr.write(`caucus: warning: ${warning}\n`);
  if (!imported.isOutdated || dryRun) return "ok";
  throw new ExitError(
    "conditionFailed",
    `etcd was written to meanwhile: it is at revision ${imported.latestRevision}, and the copy lacks what came after ${imported.sourceRevision}. That will do for a trial. To move, stop the clients of etcd, empty ${directory}, and import again`,
  );
}

/** The v3 API does not show the keys of v2, and neither does an etcd without `--enable-v2`. */
async function v2Warning(url: string, tls: NodeTransportOptions): Promise<string | undefined> {
  const signal = AbortSignal.timeout(V2_TIMEOUT_MS);
  const response = await nodeTransport(tls)
    .send({ method: "GET", url: `${url}/v2/keys/`, headers: {}, body: undefined, signal })
    .catch(() => undefined);
  const answer = jsonOf(response?.text ?? "");
  if (!isObject(answer)) return undefined;
  const { errorCode, node } = answer;
  const lost = "keys of v2 are not copied, and Caucus does not serve /v2/keys";
  if (errorCode === V2_UNAUTHORIZED)
    return `etcd also has a v2 store, which needs a password: ${lost}`;
  const hasKeys = isObject(node) && Array.isArray(node["nodes"]) && node["nodes"].length > 0;
  return hasKeys
    ? `etcd also has keys in its v2 store, which ETCDCTL_API=2 etcdctl ls -r lists: ${lost}`
    : undefined;
}

function importedText(imported: Imported, url: string, directory: string): string {
  const { created, digest, isOutdated, keys, latestRevision, leases, sourceRevision } = imported;
  const quiet = latestRevision === sourceRevision ? "not written to" : "only leases have ended";
  const table = tableText([
    ["source", url],
    ["revision", String(sourceRevision)],
    ["keys", String(keys)],
    ["leases", String(leases)],
    ["digest", digest],
    ["meanwhile", isOutdated ? `WRITTEN TO, up to revision ${latestRevision}` : quiet],
  ]);
  if (created === undefined) return `${table}\nEverything fits. Nothing was written.`;
  const next = newClusterText(created, directory, " --etcd-addr HOST:PORT");
  return `${table}\nThe copy has the same keys, values, revisions and leases. Users and roles are not copied.\n\n${next}`;
}

function urlOf({ etcdCaFile, etcdCertFile, fromEtcd = "" }: Flags): string {
  const hasTls = etcdCaFile !== undefined || etcdCertFile !== undefined;
  const [, scheme = hasTls ? "https" : "http", rest = ""] =
    /^(?:(https?):\/\/)?([^/@,]*)\/?$/.exec(fromEtcd) ?? [];
  const address = parseAddress(rest);
  if (address === undefined) {
    const given = fromEtcd.includes("@") ? "a URL with a user" : JSON.stringify(fromEtcd);
    throw usage(`--from-etcd must be one http://HOST:PORT or https://HOST:PORT, not ${given}`);
  }
  if (hasTls && scheme === "http")
    throw usage("--etcd-ca-file and --etcd-cert-file need a --from-etcd with https");
  return `${scheme}://${formatAddress(address)}`;
}

async function tlsOf({
  etcdCaFile,
  etcdCertFile,
  etcdKeyFile,
}: Flags): Promise<{ ca?: string; cert?: string; key?: string }> {
  if ((etcdCertFile === undefined) !== (etcdKeyFile === undefined))
    throw usage("--etcd-cert-file and --etcd-key-file must be given together");
  const certificate = (text: string): X509Certificate => new X509Certificate(text);
  const trust = etcdCaFile && { ca: await readPem(etcdCaFile, "a certificate", certificate) };
  if (etcdCertFile === undefined || etcdKeyFile === undefined) return { ...trust };
  const cert = await readPem(etcdCertFile, "a certificate", certificate);
  const key = await readPem(etcdKeyFile, "a private key without a password", createPrivateKey);
  if (certificate(cert).checkPrivateKey(createPrivateKey(key))) return { ...trust, cert, key };
  throw usage(`${etcdKeyFile} is not the key of ${etcdCertFile}`);
}

async function readPem(path: string, what: string, parse: (pem: string) => void): Promise<string> {
  const text = await readSmallFile(path);
  try {
    parse(text);
    return text;
  } catch {
    throw usage(`${path} must have ${what}, as PEM`);
  }
}

async function userOf({
  etcdPassword,
  etcdPasswordFile,
  etcdUser: name,
}: Flags): Promise<{ name: string; password: string } | undefined> {
  const password =
    etcdPasswordFile === undefined
      ? etcdPassword
      : (await readSmallFile(etcdPasswordFile)).replace(/\r?\n$/, "");
  if (name !== undefined && password !== undefined) return { name, password };
  if (name === undefined && password === undefined) return undefined;
  throw usage(
    "--etcd-user and a password must be given together; the password comes from --etcd-password-file or CAUCUS_ETCD_PASSWORD",
  );
}

function usage(message: string): ExitError {
  return new ExitError("usage", message);
}
