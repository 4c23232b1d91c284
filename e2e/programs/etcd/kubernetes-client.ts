import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";

type Ask = (path: string, body?: object, accept?: string) => Promise<IncomingMessage>;

/** For the API server of `examples/kubernetes`. It posts the body, if there is one. */
export function clientOf(folder: string, port: number): Ask {
  return async (
    path: string,
    body?: object,
    accept = "application/json",
  ): Promise<IncomingMessage> => {
    const token = readFileSync(join(folder, "token"), "utf8").trim();
    const sending = request(`https://127.0.0.1:${port}${path}`, {
      method: body === undefined ? "GET" : "POST",
      ca: readFileSync(join(folder, "api.crt")),
      headers: { accept, authorization: `Bearer ${token}`, "content-type": "application/json" },
    });
    const [answer] = (await once(sending.end(JSON.stringify(body)), "response")) as [
      IncomingMessage,
    ];
    if (Number(answer.statusCode) >= 300) assert.fail(await text(answer));
    return answer;
  };
}
