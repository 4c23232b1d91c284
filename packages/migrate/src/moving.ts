/** What `caucus import --from-etcd` and `--from-consul` share: the address, TLS, progress and errors. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { resolve } from "node:path";
import { CaucusError, formatAddress, parseAddress } from "@caucus/base";
import {
  type CommandContext,
  createProgressBar,
  directoryFailed,
  ExitError,
  keysText,
  type ProgressBar,
  readSmallFile,
} from "@caucus/cli-base";
import { interruptible } from "@caucus/cli-base/process";
import type { importStore } from "@caucus/node";
import type { LossFlags } from "./losses.ts";
import type { TargetFlags } from "./moving-schema.ts";

export interface MoveFlags extends TargetFlags, LossFlags {
  readonly dryRun: boolean;
  readonly json: boolean;
  readonly timeoutMs: number;
}

type Store = "etcd" | "Consul";
type SourceFlags = Readonly<
  Record<"given" | "caFile" | "certFile" | "keyFile", string | undefined>
>;

export interface Access {
  readonly store: Store;
  readonly url: string;
  readonly tls: { readonly ca?: string; readonly cert?: string; readonly key?: string };
  readonly directory: string;
  /** Undefined for a dry run. */
  readonly target: Parameters<typeof importStore>[1];
}

export async function accessOf(
  store: Store,
  flags: MoveFlags,
  source: SourceFlags,
): Promise<Access> {
  const { dataDir, dryRun } = flags;
  const name = store.toLowerCase();
  if (dataDir === undefined && !dryRun)
    throw usage(
      `--from-${name} needs --data-dir DIR, which becomes the first node of a new cluster`,
    );
  const directory = resolve(dataDir ?? "");
  const target = dryRun ? undefined : { directory, label: flags.id, engine: flags.storage };
  return { store, url: urlOf(name, source), tls: await tlsOf(name, source), directory, target };
}

/** Runs `work` with a progress bar. `advice` is added to the errors of the source, by their code. */
export function moving<Result>(
  { directory, store }: Pick<Access, "directory" | "store">,
  advice: Readonly<Record<string, string>>,
  { stderr }: CommandContext,
  work: (options: Parameters<typeof importStore>[2], bar: ProgressBar) => Promise<Result>,
): Promise<Result> {
  const bar = createProgressBar({ sink: stderr });
  return interruptible((signal) =>
    work(
      {
        signal,
        onProgress: (step, keys, total) => bar.update(keys, total, `${step} ${keysText(keys)}`),
      },
      bar,
    ).finally(() => bar.end()),
  ).catch((thrown) => {
    const { code, message } = CaucusError.from(thrown);
    if (!message.startsWith(`${store} at `)) return directoryFailed(directory, thrown);
    const hint = code in advice ? `${advice[code]}. ` : "";
    throw new CaucusError(code, `${message}. ${hint}Nothing was saved, so you can try again`);
  });
}

function urlOf(name: string, { caFile, certFile, given = "" }: SourceFlags): string {
  const hasTls = caFile !== undefined || certFile !== undefined;
  const [, scheme = hasTls ? "https" : "http", rest = ""] =
    /^(?:(https?):\/\/)?([^/@,]*)\/?$/.exec(given) ?? [];
  const address = parseAddress(rest);
  if (address === undefined) {
    const shown = given.includes("@") ? "a URL with a user" : JSON.stringify(given);
    throw usage(`--from-${name} must be one http://HOST:PORT or https://HOST:PORT, not ${shown}`);
  }
  if (hasTls && scheme === "http")
    throw usage(`--${name}-ca-file and --${name}-cert-file need a --from-${name} with https`);
  return `${scheme}://${formatAddress(address)}`;
}

async function tlsOf(
  name: string,
  { caFile, certFile, keyFile }: SourceFlags,
): Promise<Access["tls"]> {
  if ((certFile === undefined) !== (keyFile === undefined))
    throw usage(`--${name}-cert-file and --${name}-key-file must be given together`);
  const certificate = (text: string): X509Certificate => new X509Certificate(text);
  const trust = caFile && { ca: await readPem(caFile, "a certificate", certificate) };
  if (certFile === undefined || keyFile === undefined) return { ...trust };
  const cert = await readPem(certFile, "a certificate", certificate);
  const key = await readPem(keyFile, "a private key without a password", createPrivateKey);
  if (certificate(cert).checkPrivateKey(createPrivateKey(key))) return { ...trust, cert, key };
  throw usage(`${keyFile} is not the key of ${certFile}`);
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

/** Drops only the end of the line, because blanks may belong to a password. */
export async function readPassword(file: string): Promise<string> {
  return (await readSmallFile(file)).replace(/\r?\n$/, "");
}

export function usage(message: string): ExitError {
  return new ExitError("usage", message);
}

export const ONE_DISK: string = [
  "Until the others have joined, new writes rest on one disk. To avoid that, keep the clients away",
  "until `caucus members` shows three voters.",
].join("\n");
