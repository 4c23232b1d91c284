import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { steadyTime } from "@caucus/base/testing";
import { MemoryKeyValues } from "@caucus/node/testing";
import {
  type ClusterSecret,
  createSecret,
  NodeSecurity,
  type RootCredentials,
  rootCredentials,
  type SecurityMode,
} from "@caucus/security";
import { type HttpsAnswer, type HttpsOptions, requestHttps } from "@caucus/security/testing";
import { createHttpServer, type HttpServer, type HttpServerOptions } from "../src/index.ts";
import { createFakeKvService, type FakeKvService } from "../testing/index.ts";

export const secret: ClusterSecret = createSecret();
export const root: RootCredentials = await rootCredentials([secret]);
export const nobody: HttpsOptions = { ca: root.ca };

export interface Bearer {
  readonly ca: RootCredentials["ca"];
  readonly headers: { readonly authorization: string };
}

export function bearer(token: string): Bearer {
  return { ca: root.ca, headers: { authorization: `Bearer ${token}` } };
}

export interface SecuredApi {
  readonly url: string;
  readonly server: HttpServer;
  readonly service: FakeKvService;
  readonly data: MemoryKeyValues;
  /** `line` is a method and a path. */
  ask(who: HttpsOptions, line: string, json?: unknown): Promise<HttpsAnswer>;
  /** The same, for what must succeed. */
  json(who: HttpsOptions, line: string, json?: unknown): Promise<Record<string, unknown>>;
  /** Creates a role, and a token with that role and name. */
  user(name: string, role: object, ttlMs?: number): Promise<Bearer & { id: string; token: string }>;
  count(series: string): Promise<number>;
}

/** A server with TLS in front of the real replicated state. */
export async function serveSecured(
  t: TestContext,
  options: Partial<HttpServerOptions> = {},
  mode: SecurityMode = "required",
): Promise<SecuredApi> {
  steadyTime(t);
  const security = await NodeSecurity.create({ ring: [secret], mode });
  const data = new MemoryKeyValues();
  const service = createFakeKvService({ data });
  const server = await createHttpServer({ service, access: data.access, security, ...options });
  t.after(() => server.close());
  const url = `https://127.0.0.1:${(await server.listen("127.0.0.1", 0)).port}`;
  const api: SecuredApi = {
    ...{ url, server, service, data },
    ask(who, line, json) {
      const [method, path] = line.split(" ");
      return requestHttps(url + path, { ...who, method, json });
    },
    async json(who, line, json) {
      const { status, text } = await api.ask(who, line, json);
      assert.equal(status, 200, `${line}: ${text}`);
      return JSON.parse(text);
    },
    async user(name, role, ttl_ms) {
      await api.json(root, `PUT /api/auth/roles/${name}`, role);
      const { id, token } = await api.json(root, "POST /api/auth/tokens", {
        name,
        roles: [name],
        ttl_ms,
      });
      return { ...bearer(String(token)), id: String(id), token: String(token) };
    },
    async count(series) {
      const lines = (await api.ask(root, "GET /metrics/prometheus")).text.split("\n");
      return Number(lines.find((line) => line.startsWith(`caucus_${series} `))?.split(" ")[1] ?? 0);
    },
  };
  return api;
}
