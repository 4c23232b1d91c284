import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import type { Socket } from "node:net";
import { type CheckDefinition, type CheckResult, REGISTRY_LIMITS } from "@caucus/kv/registry";

/** 2xx passes, and 429 warns. A redirect fails: it could lead anywhere. */
export async function askHttp(
  socket: Socket,
  url: URL,
  check: CheckDefinition,
): Promise<CheckResult> {
  const sending = request(url, {
    method: check.method,
    createConnection: () => socket,
    setHost: false,
  });
  for (const [name, value] of check.headers) sending.appendHeader(name, value);
  const defaults = { host: url.host, "user-agent": "Caucus health check", accept: "*/*" };
  for (const [name, value] of Object.entries(defaults)) {
    if (!sending.hasHeader(name)) sending.setHeader(name, value);
  }
  if (check.body !== "") sending.setHeader("content-length", Buffer.byteLength(check.body));
  sending.on("error", () => {}).end(check.body);
  const [answer] = (await once(sending, "response")) as [IncomingMessage];
  let body = Buffer.alloc(0);
  for await (const chunk of answer) {
    body = Buffer.concat([body, chunk as Buffer]);
    if (body.length >= REGISTRY_LIMITS.outputBytes) break;
  }
  const { statusCode = 0, statusMessage } = answer;
  const status =
    statusCode >= 200 && statusCode < 300 ? "passing" : statusCode === 429 ? "warning" : "critical";
  const told =
    body.length === 0 ? "" : `: ${body.toString("utf8", 0, REGISTRY_LIMITS.outputBytes)}`;
  return { status, output: `HTTP ${statusCode} ${statusMessage}${told}` };
}
