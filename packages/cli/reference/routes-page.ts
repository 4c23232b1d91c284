import { subscribe } from "node:diagnostics_channel";
import { compareTexts } from "@caucus/base";
import { createHttpServer } from "@caucus/http";
import { createFakeKvService } from "@caucus/http/testing";
import { codes, table } from "./markdown.ts";

const HEAD = `# Routes

<!-- Written by \`npm run fix\` from the routes that a node declares; changes here are lost. -->

A node shows the bodies and answers of its own API at \`/docs\`. [The HTTP API](http-api.md) describes errors,
and the dialects, whose routes are not listed here. [The etcd API](etcd-api.md) has its own page.

With a secret, a route takes [the right](../operating/access.md) in its row. *credential* means that any valid one gets
in, and is then judged by the keys or services that the request touches. *public* takes none.
`;
const OF_CONSUL = `## Consul's API

\`*\` stands for a name or a key. Parameters of all routes, such as \`dc\` and \`wait\`, are left out. A [token of
Consul](consul-acls.md) is judged by its own rules. [The reference](consul-api.md#differences)
lists the differences.
`;

/** As much of a route of Fastify as the page shows. */
interface Route {
  readonly method: string | readonly string[];
  readonly url: string;
  readonly access?: string;
  readonly config?: { readonly takes?: readonly string[] };
  readonly schema?: {
    readonly summary?: string;
    readonly querystring?: { readonly properties?: object };
  };
}

export async function routesPage(): Promise<string> {
  const routes = (await declaredRoutes())
    .filter(({ method, url }) => method !== "HEAD" && !url.startsWith("/dialects/"))
    .sort((a, b) => compareTexts(`${a.url} ${a.method}`, `${b.url} ${b.method}`));
  const rowOf = ({ access = "public", config, method, schema, url }: Route): string[] => [
    codes([`${method} ${url}`]),
    /^(public|credential)$/.test(access) ? `*${access}*` : codes([access]),
    codes(config?.takes ?? Object.keys(schema?.querystring?.properties ?? {})),
  ];
  const head = ["route", "right", "parameters"];
  const own = routes.flatMap((route) =>
    route.schema?.summary ? [[...rowOf(route), route.schema.summary]] : [],
  );
  return [
    HEAD,
    `## Our API\n\n${table([...head, "what it does"], own)}`,
    OF_CONSUL,
    table(head, routes.filter(({ url }) => url.startsWith("/v1/")).map(rowOf)),
  ].join("\n");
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
