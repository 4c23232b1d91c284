import { eventually } from "@caucus/base/testing";
import { type Client, createClient } from "@caucus/client";
import { createHttpServer } from "@caucus/http";
import { createFakeKvService } from "@caucus/http/testing";
import type { Endpoint } from "./node-api.ts";

/** The real HTTP server on the real state, in this process. No lease expires there. */
export async function withClient(
  body: (client: Client, endpoint: string) => Promise<void>,
): Promise<void> {
  const server = await createHttpServer({ service: createFakeKvService(), closeGraceMs: 1 });
  const endpoint = `http://127.0.0.1:${(await server.listen("127.0.0.1", 0)).port}`;
  await body(createClient({ endpoints: [endpoint], timeoutMs: 30_000 }), endpoint).finally(() =>
    server.close(),
  );
}

/** Without repetitions, in the order in which a client is to try them. */
export function endpointsOf(...nodes: readonly Endpoint[]): string[] {
  return [...new Set(nodes.map(({ apiAddress }) => `http://${apiAddress}`))];
}

export async function waitersAre(client: Client, name: string, count: number): Promise<void> {
  await eventually(`${count} waiters`, async () => (await client.showLock(name)).waiters === count);
}
