/** Kubernetes reads its certificate for etcd for each new connection, but never closes one by itself. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { rename } from "node:fs/promises";
import { get } from "node:https";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { RegistryCluster } from "@caucus/cli/testing";
import { authorityBundle, createSecret } from "@caucus/security";
import { certificateFor, requestHttps } from "@caucus/security/testing";
import { START_MS_MAX, withPrograms } from "../stage.ts";

const LIFETIME_MS = 25_000;
const RENEWED_BEFORE_MS = 12_000;

test(
  "N105: an API server of Kubernetes writes and watches across the expiry of its renewed certificate",
  withPrograms(["kube-apiserver"], async (stage) => {
    const [secret, [etcdPort, port]] = [createSecret(), await freePorts(2)];
    const company = createSecret();
    const clientCa = await stage.write("client-ca", await authorityBundle([company]));
    const cluster = await RegistryCluster.start({
      secret,
      flags: [
        `--etcd-addr=127.0.0.1:${etcdPort}`,
        `--client-ca-file=${clientCa}`,
        "--etcd-client-cert-auth",
        "--etcd-certificate-role=admin",
      ],
    });
    stage.adopt(cluster);
    const issue = async (name: string, lifetimeMs = 3_600_000): Promise<string> => {
      const { cert, key } = await certificateFor(
        name === "client" ? company : secret,
        "localhost",
        { lifetimeMs },
      );
      await rename(await stage.write("new", `${cert}\n${key}`), join(stage.folder, name));
      return join(stage.folder, name);
    };
    const [ca, own] = [await authorityBundle([secret]), await issue("server")];
    const [client, endMs] = [await issue("client", LIFETIME_MS), Date.now() + LIFETIME_MS];
    const apiServer = stage.start("kube-apiserver", [
      `--etcd-servers=https://127.0.0.1:${etcdPort}`,
      `--etcd-cafile=${await stage.write("ca", ca)}`,
      ...["cert", "key"].map((part) => `--etcd-${part}file=${client}`),
      ...["tls-cert", "tls-private-key", "service-account-key", "service-account-signing-key"].map(
        (use) => `--${use}-file=${own}`,
      ),
      ...["bind", "advertise"].map((use) => `--${use}-address=127.0.0.1`),
      `--secure-port=${port}`,
      `--token-auth-file=${await stage.write("tokens", "admin,admin,admin,system:masters")}`,
      "--endpoint-reconciler-type=none",
      "--service-account-issuer=test",
    ]);
    stage.defer(() => apiServer.child.kill("SIGKILL"));
    const access = { ca, servername: "localhost", headers: { authorization: "Bearer admin" } };
    const [origin, namespace] = [`https://127.0.0.1:${port}`, "/api/v1/namespaces/default"];
    const call = async (path: string, json?: object): Promise<void> => {
      const { status, text } = await requestHttps(origin + path, { ...access, json });
      assert.ok(status < 300, `${status}, ${Date.now() - endMs} ms after the expiry: ${text}`);
    };
    const renewal = setTimeout(() => issue("client"), LIFETIME_MS - RENEWED_BEFORE_MS);
    stage.defer(() => clearTimeout(renewal));
    await eventually(
      "the API server is ready",
      () => call("/readyz").then(() => call(namespace)),
      START_MS_MAX,
    );

    const [watch] = await once(get(`${origin}${namespace}/configmaps?watch=1`, access), "response");
    let [events, count] = ["", 0];
    watch
      .on("error", () => {})
      .on("data", (bytes: Buffer) => {
        events += bytes;
      });
    while (Date.now() < endMs + 2_000 || count < 10)
      await call(`${namespace}/configmaps`, { metadata: { name: `map-${count++}` } });
    await eventually("the watch has every write", () =>
      assert.equal(events.match(/"ADDED"/g)?.length, count),
    );
    await call("/livez");
    assert.doesNotMatch(
      events + apiServer.printed(),
      /"ERROR"|invalid auth token|watch chan error/,
    );
  }),
);
