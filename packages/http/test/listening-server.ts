import assert from "node:assert/strict";
import { steadyTime } from "@caucus/base/testing";
import type { ClientOptions } from "ws";
import { createHttpServer, type HttpServerOptions } from "../src/index.ts";
import type { HttpAddress } from "../src/options.ts";
import { createFakeKvService, EventSource } from "../testing/index.ts";
import { type Api, apiOf, createApi } from "./api.ts";
import { documentOf, isAllowed } from "./openapi-document.ts";
import { SocketClient } from "./socket-client.ts";

/** A server on a real port, and clients for its streams. */
export interface ListeningServer extends Api {
  readonly address: HttpAddress;
  readonly url: string;
  /** Connects to `/api/socket`. */
  connect(options?: ClientOptions): Promise<SocketClient>;
  /** Opens `/api/watch`. */
  open(query?: string, headers?: Record<string, string>): Promise<EventSource>;
  put(key: string, value?: string): void;
}

let messageSchema: ReturnType<typeof readMessageSchema> | undefined;

/** What the OpenAPI document says about the messages that a node sends on a WebSocket. */
async function readMessageSchema(): Promise<Parameters<typeof isAllowed>[0]> {
  const { responses } = (await documentOf(await createApi())).paths["/api/socket"]?.["get"] ?? {};
  const schema = responses?.["101"]?.content?.["application/json"]?.schema;
  assert.ok(schema);
  return schema;
}

/** Also fails if a WebSocket has received a message that is not documented. */
export async function withServer(
  body: (listening: ListeningServer) => Promise<void>,
  options: Partial<HttpServerOptions> = {},
): Promise<void> {
  using _time = steadyTime();
  const service = createFakeKvService();
  const server = await createHttpServer({ service, closeGraceMs: 2_000, ...options });
  const address = await server.listen("127.0.0.1", 0);
  const url = `http://127.0.0.1:${address.port}`;
  const clients: SocketClient[] = [];
  const sources: EventSource[] = [];
  try {
    await body({
      ...apiOf(server, service),
      address,
      url,
      async connect(clientOptions = {}) {
        const client = new SocketClient(url, clientOptions);
        clients.push(client);
        await client.opened;
        return client;
      },
      async open(query = "", headers = {}) {
        const source = await EventSource.open(`${url}/api/watch${query}`, headers);
        sources.push(source);
        return source;
      },
      put: (key, value = "x") => service.putBytes(Buffer.from(key), Buffer.from(value)),
    });
    for (const message of clients.flatMap(({ messages }) => messages)) {
      messageSchema ??= readMessageSchema();
      const isDocumented = isAllowed(await messageSchema, message);
      assert.ok(isDocumented, `not documented: ${JSON.stringify(message)}`);
    }
  } finally {
    for (const { socket } of clients) socket.terminate();
    for (const source of sources) source.close();
    await server.close();
  }
}
