/** Turns the flags for access into options of the client. */
import { statSync } from "node:fs";
import { CaucusError, type Partially } from "@caucus/base";
import { withDenial } from "@caucus/base/denied-access";
import {
  type ClientOptions,
  type NodeTransportOptions,
  nodeTransport,
  type TokenSource,
  type Transport,
} from "@caucus/client";
import { ExitError } from "../command/exit-codes.ts";
import { readTextFile, secretFileAt } from "../files/text-file.ts";
import type { AccessFlags } from "./access-schema.ts";

/** Well within the life of root's certificate, so that a command can run for days. */
const RENEWAL_MS = 600_000;

/** Throws for a file that can't be read, or options that exclude each other. */
export function accessOptions(
  flags: Partially<AccessFlags>,
): Pick<ClientOptions, "token" | "transport"> {
  const { caFile, caPin, certFile, keyFile, secretFile, tokenFile } = flags;
  if (flags.token && tokenFile) {
    throw new ExitError("usage", "use only one of CAUCUS_TOKEN and --token-file");
  }
  if (keyFile && !certFile) throw new ExitError("usage", "--key-file needs --cert-file");
  if (caFile && caPin) throw new ExitError("usage", "use either --ca-file or --ca-pin, not both");
  const token: TokenSource | undefined = tokenFile
    ? reader("--token-file", tokenFile)
    : flags.token;
  const cert = certFile ? reader("--cert-file", certFile) : undefined;
  const key = keyFile ? reader("--key-file", keyFile) : undefined;
  const own = {
    ...(caFile && { ca: read("--ca-file", caFile) }),
    ...(cert && { readCertificate: () => ({ cert: cert(), key: key?.() }) }),
  };
  if (!(caPin ?? secretFile ?? flags.secret)) return { token, transport: nodeTransport(own) };
  const secret = secretFile
    ? reader("--secret-file", secretFileAt(secretFile))
    : () => flags.secret;
  const wanted = {
    own,
    caPin,
    source: secretFile ?? "CAUCUS_SECRET",
    isRoot: !(token ?? certFile),
  };
  // Only these two need the code for certificates.
  const transport = preparedTransport(async (origin, signal) =>
    (await import("./derived-tls.ts")).derivedTls({ ...wanted, secret: secret() }, origin, signal),
  );
  return { token, transport };
}

function read(flag: string, path: string): string {
  try {
    return readTextFile(path);
  } catch (thrown) {
    const { message } = CaucusError.from(thrown);
    throw new CaucusError(
      "invalid_argument",
      withDenial(`${flag} can't be read: ${message}`, thrown),
    );
  }
}

/** Fails at once if it must. A pipe, as in `--token-file <(…)`, can be read only once. */
function reader(flag: string, path: string): () => string {
  const first = read(flag, path);
  return statSync(path).isFile() ? () => read(flag, path) : () => first;
}

/** Prepares TLS for each node when it is first needed, and again when that has failed or grown old. */
function preparedTransport(
  prepare: (origin: string, signal: AbortSignal) => Promise<NodeTransportOptions>,
): Transport {
  const prepared = new Map<string, { readonly transport: Transport; readonly untilMs: number }>();
  async function current(url: string, signal: AbortSignal): Promise<Transport> {
    const { origin } = new URL(url);
    const ready = prepared.get(origin);
    if (ready !== undefined && Date.now() < ready.untilMs) return ready.transport;
    const transport = nodeTransport(await prepare(origin, signal));
    prepared.set(origin, { transport, untilMs: Date.now() + RENEWAL_MS });
    return transport;
  }
  return {
    async send(request) {
      return await (await current(request.url, request.signal)).send(request).catch((thrown) => {
        // The secret may have been rotated.
        if (CaucusError.from(thrown).reason === "tls") prepared.clear();
        throw thrown;
      });
    },
    async *subscribe(endpoint, subscription, signal, token) {
      yield* (await current(endpoint, signal)).subscribe(endpoint, subscription, signal, token);
    },
  };
}
