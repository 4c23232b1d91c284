/** Commands on the real state, behind a proxy that lets others write between their requests. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Client } from "@caucus/client";
import { type Ran, runCommand } from "../testing/run-command.ts";
import { withClient } from "../testing/served-client.ts";

export interface Bench {
  readonly client: Client;
  readonly plans: string;
  caucus(line: string, input?: string): Promise<Ran>;
  kv(line: string, answer?: string): Promise<Ran>;
  /** Called before a request is passed on. If it returns `fail`, the command gets an error instead of the answer; with `drop`, the request is not passed on either. */
  before(url: string): unknown;
}

export function withBench(body: (bench: Bench) => Promise<void>): Promise<void> {
  return withClient(async (client, endpoint) => {
    const home = mkdtempSync(join(tmpdir(), "caucus-revert-"));
    const server = createServer(async (request, response) => {
      const { method = "", url = "" } = request;
      const [sent, verdict] = [await text(request), await bench.before(url)];
      const headers = { "content-type": "application/json" };
      const init = { method, ...(sent && { headers, body: sent }) };
      const answer = verdict === "drop" ? undefined : await fetch(endpoint + url, init);
      const problem = { status: 400, code: "invalid_argument", detail: "cut off" };
      if (verdict === "fail" || answer === undefined)
        response.writeHead(400, headers).end(JSON.stringify(problem));
      else response.writeHead(answer.status, headers).end(await answer.text());
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const environment = {
      CAUCUS_ENDPOINT: `127.0.0.1:${(server.address() as AddressInfo).port}`,
      XDG_STATE_HOME: home,
    };
    const bench: Bench = {
      client,
      plans: join(home, "caucus"),
      before() {},
      caucus: (line, input = "") =>
        runCommand([...line.split(" "), "--timeout-ms=60000"], {
          environment,
          stdin: Buffer.from(input),
        }),
      kv: (line, answer) => bench.caucus(`kv ${line}`, answer),
    };
    await body(bench).finally(() => {
      server.close().closeAllConnections();
      rmSync(home, { recursive: true });
    });
  });
}

export async function contents(
  client: Client,
  prefix = "",
  revision?: number,
): Promise<Record<string, string>> {
  const { entries } = await client.list(prefix, { limit: 1_000, revision });
  return Object.fromEntries(
    entries.map(({ flags, key, lease, value }) => [
      key,
      [value, flags, lease && "leased"].filter(Boolean).join(" "),
    ]),
  );
}
