import assert from "node:assert/strict";
import { test } from "node:test";
import { freePorts } from "@caucus/base/testing";
import { routesTo } from "../testing/traffic.ts";
import { call, type Stage, withPrograms } from "./stage.ts";

const RULE = "PathPrefix(`/`)";

async function startTraefik(stage: Stage, provider: readonly string[]) {
  const [port] = await freePorts(1);
  const traefik = stage.start("traefik", [
    "--global.checknewversion=false",
    "--global.sendanonymoususage=false",
    `--entrypoints.web.address=127.0.0.1:${port}`,
    "--providers.providersthrottleduration=100ms",
    ...provider.map((setting) => `--providers.${setting}`),
  ]);
  return async (...names: readonly string[]) => {
    await routesTo(port, ...names);
    assert.doesNotMatch(traefik.printed(), /ERR/);
  };
}

test(
  "Traefik follows the checks in Consul's catalog",
  withPrograms(["traefik"], async (stage) => {
    const { http } = await stage.startCaucus();
    const [one, two] = [await stage.startBackend("one"), await stage.startBackend("two")];
    for (const { port } of [one, two]) {
      await call(`PUT ${http}/v1/agent/service/register`, {
        Name: "web",
        ID: `web-${port}`,
        Port: port,
        Tags: ["traefik.enable=true", `traefik.http.routers.web.rule=${RULE}`],
        Check: { HTTP: `http://127.0.0.1:${port}/health`, Interval: "200ms" },
      });
    }
    const reaches = await startTraefik(stage, [
      `consulcatalog.endpoint.address=${http}`,
      "consulcatalog.exposedbydefault=false",
      "consulcatalog.watch=true",
    ]);
    await reaches("one", "two");
    two.isHealthy = false;
    await reaches("one");
    two.isHealthy = true;
    await reaches("one", "two");
  }),
);

for (const provider of ["etcd", "consul"]) {
  test(
    `Traefik follows its keys, with the provider ${provider}`,
    withPrograms(["traefik"], async (stage) => {
      const { cluster, etcd, http } = await stage.startCaucus();
      const put = (key: string, value: string) =>
        cluster.caucus("kv", "put", `traefik/http/${key}`, value);
      const serve = async (name: string) =>
        put(
          "services/s/loadbalancer/servers/0/url",
          `http://127.0.0.1:${(await stage.startBackend(name)).port}`,
        );
      await serve("one");
      await put("routers/r/rule", RULE);
      await put("routers/r/service", "s");
      const reaches = await startTraefik(stage, [
        `${provider}.endpoints=${provider === "etcd" ? etcd : http}`,
      ]);
      await reaches("one");
      await serve("two");
      await reaches("two");
    }),
  );
}
