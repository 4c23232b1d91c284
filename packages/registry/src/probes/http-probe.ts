/** An HTTP check. The status decides: 2xx passes, and 429 warns. A flaw in the rest goes into the output. */
import { type ClientRequest, request } from "node:http";
import type { Socket } from "node:net";
import { type CheckDefinition, type CheckResult, REGISTRY_LIMITS } from "@caucus/kv";
import type { Destination } from "./dialer.ts";

const REDIRECTS: readonly number[] = [301, 302, 303, 307, 308];
const REQUESTS_MAX = 10;
/** This ends floods of what is not the body, such as interim answers. */
const RECEIVED_BYTES_MAX: number = 128 * 1_024;
const STATUS_LINE = /^HTTP\/1\.\d +([2-9]\d\d)(?: ([^\r\n]*))?\r?\n/;

export interface HttpProbing {
  dial(to: Destination): Promise<Socket>;
  /** Set once the final status is known. It gives the result if the rest of the answer takes too long. */
  soFar: (() => CheckResult) | undefined;
}

interface Hop extends Pick<CheckDefinition, "body" | "headers" | "method" | "serverName"> {
  readonly url: URL;
}

interface Redirect {
  readonly code: number;
  readonly location: string;
}

export async function askHttp(check: CheckDefinition, probing: HttpProbing): Promise<CheckResult> {
  const { body, headers, method, serverName } = check;
  let hop: Hop = { url: new URL(check.target), body, headers, method, serverName };
  for (let requests = 0; requests < REQUESTS_MAX; requests++) {
    const usesTls = hop.url.protocol === "https:";
    const socket = await probing.dial({
      host: hop.url.hostname.replace(/^\[|\]$/g, ""),
      port: Number(hop.url.port || (usesTls ? 443 : 80)),
      usesTls,
      serverName: hop.serverName,
    });
    const answer = await exchange(socket, hop, check.followsRedirects === true, probing);
    socket.destroy();
    if ("status" in answer) return answer;
    hop = hopAfter(hop, answer);
  }
  throw new Error(`stopped after ${REQUESTS_MAX} redirects`);
}

/** V8: the headers and the body may hold credentials, so they go to no other origin. */
function hopAfter(hop: Hop, { code, location }: Redirect): Hop {
  const url = URL.canParse(location, hop.url.href) ? new URL(location, hop.url) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol)) {
    throw new Error(`HTTP ${code} redirects to something that is no http:// or https:// URL`);
  }
  const isSameOrigin = url.origin === hop.url.origin;
  const keepsMethod = code >= 307 || hop.method === "HEAD";
  const headers = hop.headers.filter(([name]) => name.toLowerCase() !== "content-length");
  return {
    url,
    method: keepsMethod ? hop.method : "GET",
    body: keepsMethod && isSameOrigin ? hop.body : "",
    headers: isSameOrigin ? headers : [],
    serverName: url.hostname === hop.url.hostname ? hop.serverName : "",
  };
}

function exchange(
  socket: Socket,
  hop: Hop,
  followsRedirects: boolean,
  probing: HttpProbing,
): Promise<CheckResult | Redirect> {
  return new Promise((resolve, reject) => {
    let [start, received, body] = ["", 0, Buffer.alloc(0)];
    let status: readonly [code: number, text: string] | undefined;
    const fail = (error: Error): void => {
      // The parser gives no status if it stumbles over a header.
      const [, code, text = ""] = STATUS_LINE.exec(start) ?? [];
      if (code !== undefined) status ??= [Number(code), text];
      if (status === undefined) reject(error);
      else resolve(resultOf(status, body, error.message));
    };
    socket.on("data", (chunk: Buffer) => {
      if (received < REGISTRY_LIMITS.outputBytes) start += chunk.toString("latin1");
      received += chunk.length;
      if (received > RECEIVED_BYTES_MAX) fail(new Error("the answer is too long"));
    });
    const sending = requestOn(socket, hop).on("error", fail);
    sending.on("response", (answer) => {
      const { statusCode: code = 0, statusMessage = "" } = answer;
      const { location } = answer.headers;
      answer.on("error", () => fail(new Error("the body is incomplete")));
      if (followsRedirects && REDIRECTS.includes(code) && location) {
        // Node.js reads a header as Latin-1, so each such character is one byte of the path.
        const escaped = (byte: string): string =>
          `%${byte.charCodeAt(0).toString(16).toUpperCase()}`;
        resolve({ code, location: location.replace(/[\x80-\xff]/g, escaped) });
        return;
      }
      const known = [code, statusMessage] as const;
      status = known;
      probing.soFar = () => resultOf(known, body, "the body did not end in time");
      answer.on("end", () => resolve(resultOf(known, body)));
      answer.on("data", (chunk: Buffer) => {
        if (body.length < REGISTRY_LIMITS.outputBytes) body = Buffer.concat([body, chunk]);
        if (body.length >= REGISTRY_LIMITS.outputBytes) resolve(resultOf(known, body));
      });
    });
    sending.end(hop.body);
  });
}

/** The lenient parser is safe here, because the connection carries one answer and nothing is passed on. */
function requestOn(socket: Socket, { body, headers, method, url }: Hop): ClientRequest {
  const sending = request(url, {
    method,
    // The socket has TLS already if the URL asks for it.
    protocol: "http:",
    createConnection: () => socket,
    setHost: false,
    insecureHTTPParser: true,
    maxHeaderSize: RECEIVED_BYTES_MAX,
  });
  sending.on("error", () => {});
  for (const [name, value] of headers) sending.appendHeader(name, value);
  const defaults = { host: url.host, "user-agent": "Caucus health check", accept: "*/*" };
  for (const [name, value] of Object.entries(defaults)) {
    if (!sending.hasHeader(name)) sending.setHeader(name, value);
  }
  if (body !== "") sending.setHeader("content-length", Buffer.byteLength(body));
  return sending;
}

function resultOf(
  [code, text]: readonly [number, string],
  body: Buffer,
  flaw?: string,
): CheckResult {
  const status = code >= 200 && code < 300 ? "passing" : code === 429 ? "warning" : "critical";
  const told =
    body.length === 0 ? "" : `: ${body.toString("utf8", 0, REGISTRY_LIMITS.outputBytes)}`;
  return { status, output: `HTTP ${code} ${text}${flaw === undefined ? "" : ` (${flaw})`}${told}` };
}
