import { once } from "node:events";
import type { IncomingMessage, OutgoingHttpHeaders } from "node:http";
import { json } from "node:stream/consumers";
import { CaucusError, isErrorReason } from "@caucus/base";
import type { Right } from "@caucus/node";
import type { PooledMember } from "./member-pool.ts";
import { whenConnected } from "./when-connected.ts";

/** Time limit for a connected member's answer, in ms. Before it says no, it asks its leader. */
const ANSWER_MS_MAX = 2_000;
const ANSWER_BYTES_MAX = 16 * 1024;

/**
 * Asks whether the credential in `headers` has the right. Resolves with the member's refusal, or with
 * undefined for a clear yes. Rejects if the member has not decided.
 */
export async function askMember(
  member: PooledMember,
  headers: OutgoingHttpHeaders,
  right: Right,
): Promise<CaucusError | undefined> {
  const sending = member.request({
    method: "POST",
    path: "/api/auth/can",
    headers: { ...headers, "content-type": "application/json" },
  });
  whenConnected(sending, () => {
    const late = (): void =>
      void sending.destroy(new Error(`no answer within ${ANSWER_MS_MAX} ms`));
    const timer = setTimeout(late, ANSWER_MS_MAX);
    sending.once("close", () => clearTimeout(timer));
  });
  sending.on("error", () => {}).end(JSON.stringify({ right }));
  const [answer] = (await once(sending, "response")) as [IncomingMessage];
  const isShort = Number(answer.headers["content-length"]) <= ANSWER_BYTES_MAX;
  if (!isShort) answer.destroy(new Error("its answer is too long"));
  return refusalOf(answer, Object(await json(answer)));
}

function refusalOf(
  { headers, statusCode }: IncomingMessage,
  { allowed, code, detail, reason }: Readonly<Record<string, unknown>>,
): CaucusError | undefined {
  const outcome = "not_applied";
  if (statusCode === 200 && typeof allowed === "boolean") {
    return allowed ? undefined : new CaucusError("permission_denied", String(reason), { outcome });
  }
  if (code !== "unauthenticated" && code !== "permission_denied" && code !== "rate_limited") {
    throw new Error(`it answers with ${statusCode}`);
  }
  return new CaucusError(code, String(detail), {
    outcome,
    reason: isErrorReason(reason) ? reason : undefined,
    retryAfterSeconds: Number(headers["retry-after"]) || undefined,
  });
}
