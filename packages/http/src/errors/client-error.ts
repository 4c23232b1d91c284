import { STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import { PROBLEM_TYPE } from "@caucus/api";
import { type HttpErrorCode, type Problem, problemOf, wasHeldBack } from "@caucus/server/http";

/**
 * Answers input that is not a complete request: garbage, an oversized head, or a request that timed
 * out.
 */
export function answerClientError(error: Error & { readonly code?: string }, socket: Socket): void {
  if (error.code === "ECONNRESET" || socket.destroyed) return;
  // The client closed the connection in the middle of a request. Thousands may do so at once.
  if (error.code === "HPE_INVALID_EOF_STATE" || !socket.writable) {
    socket.destroy();
    return;
  }
  const [code, detail] = describe(error.code);
  if (code === "request_timeout" && wasHeldBack(socket)) {
    const problem = problemOf("overloaded", `overloaded: ${detail}, after a wait for this node`);
    socket.end(textOf({ ...problem, outcome: "not_applied" }, "Retry-After: 1\r\n"));
  } else socket.end(textOf(problemOf(code, detail)));
  closeLater(socket);
}

/**
 * H37: answers the first request of a connection for which there is no room, and leaves it to the
 * client to close the connection. Clients that connect again as soon as they are cut off can then
 * do so only once per second and connection. Accepting them costs more than the request would.
 *
 * `answer` replaces the 503.
 */
export function refuseConnection(socket: Socket, detail: string, answer?: string): void {
  // Read whatever else arrives. Closing a socket with unread data would reset the connection, and
  // the client would lose the answer.
  socket.on("error", () => {}).resume();
  socket.once("end", () => socket.end());
  socket.write(answer ?? textOf(problemOf("overloaded", detail), "Retry-After: 1\r\n"));
  closeLater(socket);
}

/** Does not redirect: a client that followed would keep sending its token in the clear first. */
export function refusePlaintext(socket: Socket, hasCertificate: boolean): void {
  socket.on("error", () => {}).resume();
  const detail = hasCertificate
    ? "this port speaks TLS: use https://, with the cluster's CA and a credential; the caucus command takes those from --profile, --secret-file, or --ca-file and --token-file"
    : "this agent serves only loopback, and connections whose two ends lie in one of its --plain-http-networks";
  socket.end(textOf(problemOf("invalid_argument", detail)));
  closeLater(socket);
}

function textOf(problem: Problem, headers: string = ""): string {
  const body = JSON.stringify(problem);
  return (
    `HTTP/1.1 ${problem.status} ${STATUS_CODES[problem.status]}\r\n` +
    `Content-Type: ${PROBLEM_TYPE}\r\n` +
    "X-Content-Type-Options: nosniff\r\n" +
    headers +
    `Content-Length: ${Buffer.byteLength(body)}\r\n` +
    `Connection: close\r\n\r\n${body}`
  );
}

/** A peer that neither reads nor closes must not keep the connection. */
function closeLater(socket: Socket): void {
  setTimeout(() => socket.destroy(), LINGER_MS).unref();
}

const LINGER_MS = 1_000;

const NOT_HTTP =
  "this is not a valid HTTP/1.1 request; in URLs, spaces and non-ASCII characters must be percent-encoded";

function describe(code: string | undefined): readonly [HttpErrorCode, string] {
  switch (code) {
    case "HPE_HEADER_OVERFLOW":
      return ["headers_too_large", "the request line and headers are larger than 32768 bytes"];
    case "ERR_HTTP_REQUEST_TIMEOUT":
      return ["request_timeout", "the request was not complete in time"];
    default:
      return ["invalid_argument", NOT_HTTP];
  }
}
