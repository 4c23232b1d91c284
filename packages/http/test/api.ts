import { createHttpServer, type HttpServer, type HttpServerOptions } from "../src/index.ts";
import { createFakeKvService, type FakeKvService } from "../testing/index.ts";
import { fakeBackups } from "./fake-backups.ts";

export interface Reply {
  readonly status: number;
  readonly type: string;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly text: string;
  /** Parses the body as JSON; throws if it is not JSON. */
  json(): Record<string, unknown>;
}

export interface Api {
  readonly service: FakeKvService;
  readonly server: HttpServer;
  get(url: string, headers?: Record<string, string>): Promise<Reply>;
  /** Sends a string as it is and anything else as JSON; undefined sends no body. */
  post(url: string, body?: unknown, headers?: Record<string, string>): Promise<Reply>;
  send(
    method: string,
    url: string,
    headers?: Record<string, string>,
    payload?: string | Buffer,
  ): Promise<Reply>;
}

/** The content type that `curl -d` sends by default. */
export const CURL = { "content-type": "application/x-www-form-urlencoded" };
const JSON_TYPE = { "content-type": "application/json" };

export async function createApi(
  options: Partial<HttpServerOptions> = {},
  service: FakeKvService = createFakeKvService(),
): Promise<Api> {
  return apiOf(await createHttpServer({ backups: fakeBackups(), service, ...options }), service);
}

/** `always`: headers of every request. */
export function apiOf(server: HttpServer, service: FakeKvService, always: object = {}): Api {
  const send = async (
    method: string,
    url: string,
    headers: Record<string, string> = {},
    payload?: string | Buffer,
  ): Promise<Reply> => {
    const reply = await server.inject({
      method: method as "GET",
      url,
      headers: { ...always, ...headers },
      ...(payload === undefined ? {} : { payload }),
    });
    return {
      status: reply.statusCode,
      type: String(reply.headers["content-type"] ?? ""),
      headers: reply.headers,
      text: reply.body,
      json: () => JSON.parse(reply.body) as Record<string, unknown>,
    };
  };
  return {
    service,
    server,
    get: (url, headers) => send("GET", url, headers),
    post: (url, body, headers = JSON_TYPE) =>
      body === undefined
        ? send("POST", url)
        : send("POST", url, headers, typeof body === "string" ? body : JSON.stringify(body)),
    send,
  };
}
