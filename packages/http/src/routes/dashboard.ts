/** Serves the files of the dashboard. They hold no data, so they ask for no credential. */

import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { CaucusError } from "@caucus/base";
import { ofNode } from "@caucus/server/http";
import type { FastifyInstance } from "fastify";
import { DASHBOARD_PATH } from "../hooks/browser-guard.ts";
import type { HttpServerConfig } from "../options.ts";

const PAGE = "index.html";
const TYPES: Readonly<Record<string, string>> = {
  [PAGE]: "text/html; charset=utf-8",
  "app.js": "text/javascript; charset=utf-8",
  "app.css": "text/css; charset=utf-8",
  "icon.svg": "image/svg+xml",
  "licences.txt": "text/plain; charset=utf-8",
};

const HEADERS = {
  "content-security-policy": [
    "default-src 'none'",
    ...["script", "style", "img", "connect"].map((kind) => `${kind}-src 'self'`),
    ...["base-uri", "form-action", "frame-ancestors", "trusted-types"].map(
      (name) => `${name} 'none'`,
    ),
    "require-trusted-types-for 'script'",
  ].join("; "),
  // Without a referrer to itself, a browser would call its own origin `null`.
  "referrer-policy": "same-origin",
  "cross-origin-opener-policy": "same-origin",
  "cache-control": "no-cache",
  vary: "Accept-Encoding",
} as const;

const ROUTE = ofNode("public", { hide: true });

interface StaticFile {
  readonly plain: Buffer;
  readonly packed: Buffer;
  readonly tag: string;
}

export function registerDashboard(
  app: FastifyInstance,
  { dashboard, security }: HttpServerConfig,
): void {
  if (dashboard === undefined) return;
  app.get(DASHBOARD_PATH, ROUTE, (_request, reply) => reply.redirect(`${DASHBOARD_PATH}/`, 302));
  for (const [name, type] of Object.entries(TYPES)) {
    const files = new Map<boolean, Promise<StaticFile>>();
    app.get(`${DASHBOARD_PATH}/${name === PAGE ? "" : name}`, ROUTE, async ({ headers }, reply) => {
      const needsToken = name === PAGE && security?.mode === "required";
      const loading = files.get(needsToken) ?? load(new URL(name, dashboard), needsToken);
      files.set(needsToken, loading);
      const { packed, plain, tag } = await loading.catch((cause: unknown) => {
        files.delete(needsToken);
        throw new CaucusError("unavailable", "the dashboard is not built; run npm run build", {
          cause,
        });
      });
      reply.headers(HEADERS).header("etag", tag);
      if (headers["if-none-match"] === tag) return reply.code(304).send();
      if (!/\bgzip\b(?!;\s*q=0(\.0*)?\s*(,|$))/.test(headers["accept-encoding"] ?? ""))
        return reply.type(type).send(plain);
      return reply.type(type).header("content-encoding", "gzip").send(packed);
    });
  }
}

/** The page says whether it needs a token: trying without one would count as a refused request. */
async function load(file: URL, needsToken: boolean): Promise<StaticFile> {
  const bytes = await readFile(file);
  const plain = needsToken
    ? Buffer.from(bytes.toString().replace('content="optional"', 'content="required"'))
    : bytes;
  const tag = `W/"${createHash("sha256").update(plain).digest("base64url").slice(0, 22)}"`;
  return { plain, packed: await promisify(gzip)(plain), tag };
}
