import { subscribe } from "node:diagnostics_channel";
import { compareTexts } from "@caucus/base";
import { createHttpServer } from "@caucus/http";
import { createFakeKvService } from "@caucus/http/testing";
import { codes, table } from "./markdown.ts";

const HEAD = `# Routes

<!-- Written by \`npm run fix\` from the routes that a node declares; changes here are lost. -->

A node documents the requests and responses of Caucus's own API at \`/docs\`. [The HTTP API](http-api.md) describes
errors and conventions, and [the etcd API](etcd-api.md) has its own page. Routes that only nodes call are not listed
here, and may change in any release.

In a secured cluster, most HTTP routes require [a permission](../operating/access.md). A route that accepts
*any credential* still authorizes each request for the keys or services that it touches. A *public* route requires no
credential.
`;
const OF_CONSUL = `## Consul's API

In a route, \`*\` stands for a name or a key. Parameters that all Consul routes accept, such as \`dc\` and \`wait\`, are not
listed. A [Consul token](consul-acls.md) is authorized by its own ACL rules, and a request without a credential uses the
anonymous token. For the \`GET\` routes below \`/v1/acl/\`, the rule \`acl = "read"\` is enough, and any credential may
read \`/v1/acl/token/self\`. The reference lists [the differences from Consul](consul-api.md#differences).
`;

/** As much of a route of Fastify as the page shows. */
interface Route {
  readonly method: string | readonly string[];
  readonly url: string;
  readonly access?: string;
  /** These three are declared by the routes of Consul's API. */
  readonly takes?: readonly string[];
  readonly ignoresToken?: boolean;
  readonly handlerRequires?: string;
  readonly schema?: {
    readonly summary?: string;
    readonly tags?: readonly string[];
    readonly querystring?: { readonly properties?: object };
  };
}

export async function routesPage(): Promise<string> {
  const routes = (await declaredRoutes())
    .filter(({ method, url }) => method !== "HEAD" && !url.startsWith("/dialects/"))
    .filter(({ schema }) => !schema?.tags?.includes("between nodes"))
    .sort((a, b) => compareTexts(`${a.url} ${a.method}`, `${b.url} ${b.method}`));
  const rowOf = ({ access = "public", method, schema, url, ...consul }: Route): string[] => [
    codes([`${method} ${url}`]),
    permissionCell(consul.ignoresToken ? "public" : (consul.handlerRequires ?? access)),
    codes(consul.takes ?? Object.keys(schema?.querystring?.properties ?? {})),
  ];
  const head = ["required permission", "query parameters"];
  const own = routes.flatMap((route) =>
    route.schema?.summary ? [[...rowOf(route), route.schema.summary]] : [],
  );
  const ofConsul = routes.filter(({ url }) => url.startsWith("/v1/")).map(rowOf);
  return [
    HEAD,
    `## Our API\n\n${table(["HTTP route", ...head, "what it does"], own)}`,
    OF_CONSUL,
    table(["supported route of the Consul API", ...head], ofConsul),
  ].join("\n");
}

function permissionCell(access: string): string {
  if (access === "credential") return "*any credential*";
  return access === "public" ? "*public*" : codes([access]);
}

async function declaredRoutes(): Promise<Route[]> {
  const routes: Route[] = [];
  subscribe("fastify.initialization", (message) => {
    const { fastify } = message as {
      fastify: { addHook(name: string, hook: (route: Route) => void): void };
    };
    fastify.addHook("onRoute", (route) => void routes.push({ ...route }));
  });
  const server = await createHttpServer({ service: createFakeKvService(), dialects: ["consul"] });
  await server.close();
  return routes;
}
