import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { requestHttps } from "@caucus/security/testing";
import { Etcd3 } from "etcd3";
import { REPOSITORY, run } from "../../testing/programs.ts";
import { call, START_MS_MAX, type Stage, withPrograms } from "../stage.ts";
import { initialize, startVault } from "../vault.ts";
import { type EtcdPort, etcdctlFlags, startEtcdPort } from "./etcd-port.ts";

const PASSWORD = "pässword-of-the-app";
const TOKEN_TTL_MS = 4_000;
const PROVISIONING = `
  etcdctl user add root:${PASSWORD}-root
  etcdctl role add root
  etcdctl user grant-role root root
  etcdctl role add app
  etcdctl role grant-permission app readwrite /app/ --prefix
  etcdctl user add app --new-user-password ${PASSWORD}
  etcdctl user grant-role app app
  etcdctl user add machine --no-password
  etcdctl user grant-role machine app
  etcdctl auth enable`;
const CERTIFICATES = `
  new() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$1 -keyout $1.key -out $1.pem "\${@:2}"; }
  new clients; new machine -CA clients.pem -CAkey clients.key`;

/** A program that uses the password. `works` resolves once it has been served anew, and rejects if it is refused. */
type Start = (stage: Stage, port: EtcdPort, ca: string) => Promise<{ works(): Promise<unknown> }>;

const startPatroni: Start = async (stage, { addresses }, cacert) => {
  const store = {
    hosts: addresses,
    protocol: "https",
    cacert,
    username: "app",
    password: PASSWORD,
  };
  const ports = (await freePorts(2)).map(String);
  const running = stage.start(join(REPOSITORY, "examples/patroni/server.sh"), ["pg1", ...ports], {
    STORE: `namespace: /app/\netcd3: ${JSON.stringify(store)}`,
    WORK_DIR: stage.folder,
  });
  await eventually("Patroni leads", () => call(`GET 127.0.0.1:${ports[1]}/primary`), START_MS_MAX);
  return {
    async works() {
      const seen = running.printed().length;
      const news = () => running.printed().slice(seen);
      await eventually("a round of Patroni", () =>
        /the leader with the lock|invalid user ID|demot/.test(news()),
      );
      assert.doesNotMatch(running.printed(), /invalid user ID|demot/);
    },
  };
};

const startVaultOn: Start = async (stage, { addresses }, ca) => {
  const address = addresses.map((each) => `https://${each}`).join();
  const etcd = {
    address,
    path: "/app/vault/",
    ha_enabled: "true",
    tls_ca_file: ca,
    username: "app",
    password: PASSWORD,
  };
  const { api, running } = await startVault(stage, { etcd });
  const { asRoot } = await initialize(api);
  return {
    async works() {
      await call(`PUT ${api}/kept/colour`, { is: "green" }, asRoot);
      assert.doesNotMatch(running.printed(), /leadership lost/);
    },
  };
};

const startEtcd3: Start = async (stage, { addresses }, ca) => {
  const client = new Etcd3({
    hosts: addresses.map((each) => `https://${each.replace("127.0.0.1", "localhost")}`),
    grpcOptions: { "grpc.enable_http_proxy": 0 },
    credentials: { rootCertificate: readFileSync(ca) },
    auth: { username: "app", password: PASSWORD },
  });
  stage.defer(() => client.close());
  return { works: async () => await client.put("/app/npm").value("1") };
};

function assertNoPasswordBelow(folder: string): void {
  const paths = readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) =>
    join(folder, name),
  );
  // The reserve of a data directory is large, and has only zeros.
  const files = paths.filter((path) => statSync(path).isFile() && statSync(path).size < 1e8);
  assert.ok(files.some((path) => readFileSync(path).includes("user:app")));
  for (const path of files) assert.ok(!readFileSync(path).includes(PASSWORD), path);
}

test(
  "after a provisioning script, programs run with a password until their user is deleted",
  withPrograms(
    ["etcdctl", "openssl", "curl", "patroni", "pg_ctlcluster", "vault"],
    async (stage) => {
      const here = (script: string) => run("bash", "-ec", `cd ${stage.folder}; ${script}`);
      await here(`mkdir kept; ${CERTIFICATES}`);
      const port = await startEtcdPort(3, true, (at) => [
        `--etcd-auth-token-ttl-ms=${TOKEN_TTL_MS}`,
        `--client-ca-file=${stage.folder}/clients.pem`,
        ...[`--audit-file=${stage.folder}/kept/audit-${at}`, "--log-level=debug"],
      ]);
      const { addresses, cluster, tls } = port;
      stage.defer(() => cluster.stop());
      const ca = await stage.write("ca.pem", readFileSync(tls?.ca ?? "", "utf8"));
      const etcdctl = (script: string, flags = etcdctlFlags(port).join(" ")) =>
        here(
          `etcdctl() { command etcdctl --endpoints=https://${addresses[0]} ${flags} "$@"; }; ${script}`,
        );
      await etcdctl(PROVISIONING);
      const asMachine = `--cacert=${ca} --cert=machine.pem --key=machine.key`;
      await etcdctl("etcdctl put /app/machine 1; ! etcdctl put /other 1 || false", asMachine);

      const programs = await Promise.all(
        [startPatroni, startVaultOn, startEtcd3].map((start) => start(stage, port, ca)),
      );
      const workAcrossExpiry = async () => {
        const endMs = Date.now() + TOKEN_TTL_MS + 1_000;
        do await Promise.all(programs.map((each) => each.works()));
        while (Date.now() < endMs);
      };
      await workAcrossExpiry();
      const leader = await cluster.leader();
      await leader.kill("SIGKILL");
      await cluster.leader();
      // A write that was under way at the killed member may fail.
      for (const each of programs) await eventually("a program goes on", () => each.works());
      await workAcrossExpiry();
      await leader.start();
      await cluster.ready();

      await etcdctl("etcdctl snapshot save kept/backup");
      await here(
        `curl -sf --cacert ${ca} --cert ${tls?.cert} --key ${tls?.key} https://${addresses[0]}/metrics >kept/metrics`,
      );
      await etcdctl("etcdctl user delete app");
      const [patroni, ...others] = programs;
      for (const each of others) await assert.rejects(each.works());
      await eventually("Patroni is refused", () =>
        assert.rejects(async () => patroni?.works(), /invalid user ID/),
      );

      for (const folder of [dirname(cluster.secretFile), join(stage.folder, "kept")])
        assertNoPasswordBelow(folder);
      for (const { output } of cluster.nodes) assert.ok(!output.includes(PASSWORD));
    },
  ),
);

test(
  "etcdctl takes a token of Consul as its password, and a password may still be a UUID",
  withPrograms(["etcdctl"], async (stage) => {
    const port = await startEtcdPort(1, true);
    stage.defer(() => port.cluster.stop());
    const { apiAddress, tls } = port.cluster.node(1);
    const { text } = await requestHttps(`https://${apiAddress}/v1/acl/bootstrap`, {
      ...tls,
      method: "PUT",
    });
    const [{ SecretID }, password] = [JSON.parse(text), randomUUID()];
    const etcdctl = (...words: string[]) =>
      run("etcdctl", `--endpoints=https://${port.addresses[0]}`, ...words);
    const putAs = (user: string) =>
      etcdctl(`--cacert=${port.tls?.ca}`, "--dial-timeout=20s", `--user=${user}`, "put", "a", "b");
    await etcdctl(...etcdctlFlags(port), "user", "add", `ann:${password}`);
    assert.match(await putAs(`x:${SecretID}`), /OK/);
    await assert.rejects(putAs(`ann:${password}`), /permission denied/);
    await assert.rejects(putAs(`x:${password}`), /authentication failed/);
  }),
);
