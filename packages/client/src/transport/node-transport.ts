/** The transport of Node.js: `node:http` or `node:https`, with Server-Sent Events for subscriptions. */
import type { IncomingMessage, RequestOptions } from "node:http";
import type { Socket } from "node:net";
import { CaucusError, decodeText, HostCache } from "@caucus/base";
import { fieldOf, parseJson } from "../answers/json.ts";
import { errorOfProblem } from "../answers/problem.ts";
import { checkFields } from "../call-options.ts";
import { clock } from "../requests/clock.ts";
import { distrust, isDistrusted, noteOpened } from "./connection-trust.ts";
import { directAgent, isLoopback } from "./loopback.ts";
import { sentEventReader } from "./sent-events.ts";
import {
  apiUrl,
  bearerHeader,
  CLUSTER_HEADER,
  lockPath,
  NotConnectedError,
  type Subscription,
  type Transport,
  type TransportRequest,
} from "./transport.ts";

/**
 * For each step of connecting: the lookup, TCP and TLS. A machine that is switched off refuses
 * nothing, and this leaves time to ask another one. A slow lookup goes on, for the next attempt.
 */
const STEP_MS_MAX = 2_500;
/** For each of the addresses of a name. Node's 250 ms give up on a healthy one that is far away. */
const ADDRESS_MS_MAX = 1_000;
const READ_AGAIN_MS = 1_000;

export interface NodeTransportOptions {
  /** The CAs that vouch for nodes, as PEM. Default: those that Node.js trusts. */
  readonly ca?: string | Uint8Array | undefined;
  /** A client certificate and its private key, as PEM. */
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
  /**
   * In place of `cert` and `key`, for a certificate that gets renewed. It is called at once, and then
   * before a request, at most once a second. If a later call fails, the last usable pair stays.
   */
  readonly readCertificate?: (() => Pick<NodeTransportOptions, "cert" | "key">) | undefined;
  /** The name that certificates of nodes must have. Default: the host of the endpoint. */
  readonly servername?: string | undefined;
  /** An `http.Agent` or `https.Agent`. Default: the global one or, for loopback, one that ignores proxies. */
  readonly agent?: object;
}

const OPTIONS = { names: ["ca", "cert", "key", "readCertificate", "servername", "agent"] };

/** @throws CaucusError `invalid_argument` for an unknown option, or a CA, certificate or key that can't be used */
export function nodeTransport(options: NodeTransportOptions = {}): Transport {
  checkFields("nodeTransport", options, OPTIONS, "immediate");
  const ca = pemOf("the CA", options.ca);
  checkPems({ ca });
  const certificate = certificateOf(options);
  // Whoever names an issuing CA must not need its root, which would vouch for its siblings too.
  const trust = options.ca === undefined ? {} : { allowPartialTrustChain: true };
  const { lookup } = new HostCache();
  const fixed = {
    lookup,
    autoSelectFamilyAttemptTimeout: ADDRESS_MS_MAX,
    ...trust,
    ...options,
    ca,
  };
  const settings = (): NodeTransportOptions => ({ ...fixed, ...certificate() });
  return {
    async send(request) {
      const response = await begin(request, settings());
      const { socket } = response;
      const header = (name: string): string | undefined => response.headers[name]?.toString();
      const { statusCode: status = 0 } = response;
      if (request.isDownload && status === 200)
        return { status, header, text: "", bytes: response };
      const text = await textOf(response);
      if (status === 504 || (status === 503 && fieldOf(parseJson(text), "code") !== "overloaded"))
        distrust(request.url, socket);
      return { status, header, text };
    },
    async *subscribe(endpoint, subscription, signal, token) {
      const response = await begin(requestOf(endpoint, subscription, signal, token), settings());
      const { headers, statusCode = 0 } = response;
      if (statusCode !== 200) {
        throw errorOfProblem(statusCode, parseJson(await textOf(response)), headers["retry-after"]);
      }
      // Such a node may join another cluster later, and tell of that one's keys.
      if (headers[CLUSTER_HEADER] !== subscription.cluster) throw new Error("it has no cluster");
      if (subscription.kind === "watch") yield { kind: "opened" };
      const eventsIn = sentEventReader();
      for await (const text of response.setEncoding("utf8")) {
        for (const { data, name } of eventsIn(text)) yield { ...data, kind: name || "events" };
      }
    },
  };
}

/** Returns the function that gives the client's current certificate and key. */
function certificateOf(options: NodeTransportOptions): () => NodeTransportOptions {
  const { readCertificate } = options;
  if (readCertificate !== undefined && (options.cert ?? options.key) !== undefined)
    throw new CaucusError("invalid_argument", "use either readCertificate, or cert and key");
  const read = (): NodeTransportOptions => {
    const { cert, key } = readCertificate?.() ?? options;
    if (readCertificate !== undefined && cert === undefined)
      throw new CaucusError(
        "invalid_argument",
        "readCertificate must return { cert, key }, and no promise",
      );
    const pair = {
      cert: pemOf("the client certificate", cert),
      key: pemOf("the private key", key),
    };
    checkPems(pair);
    return pair;
  };
  let [current, readMs] = [read(), clock.monotonicMs()];
  return () => {
    if (readCertificate === undefined || clock.monotonicMs() - readMs < READ_AGAIN_MS)
      return current;
    readMs = clock.monotonicMs();
    try {
      current = read();
    } catch {
      // A certificate and its key are two files, which are replaced one after the other.
    }
    return current;
  };
}

/** The content of a file as it was saved, which OpenSSL reads only as UTF-8. */
function pemOf<Given>(what: string, given: Given): Given | string {
  if (!ArrayBuffer.isView(given) && typeof given !== "string") return given;
  try {
    if (typeof given !== "string") return decodeText(given as ArrayBufferView as Uint8Array);
    if (!given.includes("\uFFFD") || given.includes("-----BEGIN "))
      return given.replace(/^\uFEFF+/, "");
    throw new Error("it was read as UTF-8, but is UTF-16 or DER; pass the bytes of the file");
  } catch (thrown) {
    throw new CaucusError("invalid_argument", `${what}: ${CaucusError.from(thrown).message}`);
  }
}

function checkPems({ ca, cert, key }: NodeTransportOptions): void {
  if ((ca ?? cert ?? key) === undefined) return;
  const { createPrivateKey, X509Certificate } = process.getBuiltinModule("node:crypto");
  let problem = "the CA must be one or more certificates in PEM";
  try {
    if (ca !== undefined) new X509Certificate(Buffer.from(ca).toString());
    if ((cert ?? key) === undefined) return;
    problem = "a client certificate and its own private key must be given together, in PEM";
    const certificate = new X509Certificate(Buffer.from(cert ?? "").toString());
    if (certificate.checkPrivateKey(createPrivateKey(Buffer.from(key ?? "")))) return;
  } catch {
    // OpenSSL's own words would not help.
  }
  throw new CaucusError("invalid_argument", problem);
}

/** The codes of Node.js and OpenSSL, in words. */
const TLS_FAILURES: readonly (readonly [code: RegExp, words: string])[] = [
  [
    /SELF_SIGNED|UNABLE_TO_(VERIFY|GET_ISSUER)|CERT_SIGNATURE/,
    "its certificate is not from a CA that this client trusts; give the client the current CA of the cluster",
  ],
  [
    /ALTNAME/,
    "its certificate is for other names; use one of those, or add this one to the node's --http-hosts",
  ],
  [/CERT_HAS_EXPIRED/, "its certificate has expired, or the clock of this machine is ahead"],
  [
    /CERT_NOT_YET_VALID/,
    "its certificate is not valid yet, or the clock of this machine is behind",
  ],
  [/INVALID_PURPOSE/, "its certificate is not meant for a server"],
  [
    /WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/,
    "it does not speak TLS; a node without a secret needs http://",
  ],
  [
    /ALERT_HANDSHAKE_FAILURE/,
    "it has no certificate, or no cipher in common with this client; an agent without a certificate needs http://",
  ],
];

function tlsError(url: string, cause: NodeJS.ErrnoException): CaucusError | undefined {
  const words = TLS_FAILURES.find(([code]) => code.test(cause.code ?? ""))?.[1];
  if (words === undefined) return undefined;
  const message = `no secure connection to ${new URL(url).origin}: ${words} (${cause.code})`;
  return new CaucusError("unavailable", message, { cause, reason: "tls" });
}

function requestOf(
  endpoint: string,
  { cluster, ...subscription }: Subscription,
  signal: AbortSignal,
  token: string | undefined,
): TransportRequest {
  const headers = {
    accept: "text/event-stream",
    ...bearerHeader(token),
    ...(cluster && { [CLUSTER_HEADER]: cluster }),
  };
  if (subscription.kind === "watch") {
    const url = apiUrl(endpoint, "/api/watch", { ...subscription, kind: undefined });
    return { method: "GET", url, headers, body: undefined, signal };
  }
  const { lease, name, value } = subscription;
  return {
    method: "POST",
    url: apiUrl(endpoint, lockPath(name)),
    headers: { ...headers, "content-type": "application/json" },
    body: JSON.stringify({ lease, value }),
    signal,
  };
}

/** With these errors, not even a mocked socket has passed its request on. */
const NEVER_CONNECTED = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN)$/;

/**
 * The sockets of nock 14 and MSW 2 claim to be connecting until the request has been written to them.
 * A socket that really connects has a handle of the system.
 */
function isMocked(socket: Socket): boolean {
  return socket.connecting && !Reflect.get(socket, "_handle");
}

/** Resolves once the head of the response has come. */
function begin(wanted: TransportRequest, options: NodeTransportOptions): Promise<IncomingMessage> {
  const { body, headers, method, signal, url } = wanted;
  const isSecure = url.startsWith("https:");
  // Not an import, so that browsers and bundlers can load this file.
  const module = isSecure ? "node:https" : "node:http";
  const { request } = process.getBuiltinModule(module);
  const agent = options.agent ?? (isLoopback(url) ? directAgent(module) : undefined);
  return new Promise((resolve, reject) => {
    const sending = request(url, { ...options, agent, method, headers, signal } as RequestOptions);
    let [isSent, isMock] = [false, false];
    sending.once("socket", (socket) => {
      if (!sending.reusedSocket) noteOpened(socket);
      else if (isDistrusted(url, socket)) return void sending.destroy();
      const timer = clock.after(STEP_MS_MAX, () => sending.destroy(new Error("ETIMEDOUT")));
      sending.once("close", () => clock.cancel(timer));
      const send = (): void => {
        clock.cancel(timer);
        isSent = !socket.destroyed;
        if (isSent) sending.end(body);
      };
      isMock = isMocked(socket);
      if (isMock) send();
      else if (socket.connecting) {
        for (const step of ["lookup", "connect"]) socket.once(step, () => timer.refresh());
        socket.once(isSecure ? "secureConnect" : "connect", send);
      }
      // A whole turn of the event loop shows whether the node has closed this connection meanwhile.
      else clock.defer(() => clock.defer(send));
    });
    sending.on("error", () => {});
    sending.once("error", (cause: NodeJS.ErrnoException) => {
      if (isMock && (NEVER_CONNECTED.test(cause.code ?? "") || tlsError(url, cause)))
        isSent = false;
      if (isSent && fieldOf(signal.reason, "code") === "timeout") distrust(url, sending.socket);
      if (isSent) reject(cause);
      else if (sending.reusedSocket && !signal.aborted) resolve(begin(wanted, options));
      else
        reject(
          tlsError(url, cause) ?? new NotConnectedError(cause.code ?? cause.message, { cause }),
        );
    });
    sending.once("response", resolve);
  });
}

async function textOf(response: IncomingMessage): Promise<string> {
  let text = "";
  for await (const chunk of response.setEncoding("utf8")) text += chunk;
  return text;
}
