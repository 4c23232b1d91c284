/** The implementations of gRPC and HTTP/2 that people put before the etcd port. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { eventually, freePorts, sampled } from "@caucus/base/testing";
import { Etcd3 } from "etcd3";
import { outputOf, REPOSITORY, run } from "../../testing/programs.ts";
import { type Stage, withPrograms } from "../stage.ts";
import { type EtcdPort, etcdctlFlags, startEtcdPort } from "./etcd-port.ts";

/** Debian installs its modules for this one only. */
const PYTHON = "/usr/bin/python3";
const PYTHON_ETCD3 = "/usr/lib/python3/dist-packages/etcd3";
const SCRIPT = join(REPOSITORY, "packages/etcd/test/fixtures/python-client.py");
/** Many windows of HTTP/2. */
const LARGE = "0123456789".repeat(100_000);

function startEtcdctl(stage: Stage, port: EtcdPort, line: string, at = port.addresses[0]) {
  return stage.start("etcdctl", [`--endpoints=${at}`, ...etcdctlFlags(port), ...line.split(" ")]);
}

async function coreDns(stage: Stage, port: EtcdPort): Promise<void> {
  const { addresses, scheme, tls } = port;
  const [dnsPort] = await freePorts(1);
  const corefile = `example.test:${dnsPort} {
    bind 127.0.0.1
    errors
    etcd {
      endpoint ${scheme}://${addresses[0]}
      ${tls ? `tls ${tls.ca}\ncredentials app ${tls.token}` : ""}
    }
  }`;
  stage.start("coredns", ["-conf", await stage.write("Corefile", corefile)]);
  for (const host of ["192.0.2.1", "192.0.2.2"]) {
    await outputOf(startEtcdctl(stage, port, `put /skydns/test/example/a {"host":"${host}"}`));
    await eventually(`the name has the address ${host}`, async () => {
      const found = await run("dig", "@127.0.0.1", `-p${dnsPort}`, "+short", "a.example.test");
      assert.equal(found, `${host}\n`);
    });
  }
}

async function python(stage: Stage, port: EtcdPort): Promise<void> {
  const { addresses, tls } = port;
  const files = tls && { ca_cert: tls.ca, cert_cert: tls.cert, cert_key: tls.key };
  for (const compression of ["none", "gzip"]) {
    await outputOf(startEtcdctl(stage, port, "del py/ --prefix"));
    const argv = [`${addresses[0]?.split(":")[1]}`, JSON.stringify({ ...files, compression })];
    assert.equal(await run(PYTHON, SCRIPT, ...argv), "done\n");
  }
}

async function npmEtcd3(_stage: Stage, { addresses, scheme, tls }: EtcdPort): Promise<void> {
  const client = new Etcd3({
    hosts: `${scheme}://${addresses[0]?.replace("127.0.0.1", "localhost")}`,
    grpcOptions: { "grpc.enable_http_proxy": 0 },
    ...(tls && {
      credentials: { rootCertificate: readFileSync(tls.ca) },
      auth: { username: "app", password: tls.token },
    }),
  });
  try {
    const watcher = await client.watch().key("npm").create();
    const put = once(watcher, "put");
    const lease = client.lease(600, { autoKeepAlive: false });
    await lease.put("npm").value(LARGE);
    assert.ok(`${(await put)[0].value}` === LARGE && (await client.get("npm")) === LARGE);
    assert.equal((await lease.keepaliveOnce()).TTL, "600");
    // A watcher that is left would connect again for ever.
    await watcher.cancel();
    await lease.revoke();
    assert.equal(await client.lock("npm-lock").do(() => client.get("npm").string()), null);
  } finally {
    client.close();
  }
}

async function nghttp2(stage: Stage, port: EtcdPort): Promise<void> {
  const { addresses, scheme, tls } = port;
  const put = [
    ...["-H", "content-type: application/grpc", "-H", "te: trailers"],
    ...(tls ? ["-H", `token: ${tls.token}`] : []),
    // A PutRequest with the key "h2".
    ...["-d", await stage.write("put", "\0\0\0\0\x04\x0a\x02h2")],
    `${scheme}://${addresses[0]}/etcdserverpb.KV/Put`,
  ];
  const unusual = ["--continuation", "--padding=200", "--header-table-size=0", "--window-bits=3"];
  for (const flags of [[], unusual])
    assert.match(await run("nghttp", "-nv", ...flags, ...put), /grpc-status: 0\n/);
  // A client that also offers HTTP/1.1 gets that, for the gateway.
  assert.match(
    await run("h2load", "--npn-list=h2", "-n1000", "-c4", "-m50", ...put),
    / 1000 succeeded/,
  );
  assert.match(await outputOf(startEtcdctl(stage, port, "get h2 -w=json")), /"version":1002\b/);
}

async function nginx(stage: Stage, port: EtcdPort): Promise<void> {
  const { addresses, tls } = port;
  const [front = 0] = await freePorts(1);
  const secure =
    tls &&
    `ssl_certificate ${tls.server}; ssl_certificate_key ${tls.server}; ssl_protocols TLSv1.3;
     grpc_ssl_certificate ${tls.cert}; grpc_ssl_certificate_key ${tls.key}; grpc_ssl_protocols TLSv1.3;
     grpc_ssl_trusted_certificate ${tls.ca}; grpc_ssl_verify on; grpc_ssl_name localhost;`;
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
  const config = `daemon off; master_process off; pid nginx.pid; events {}
    http {
      access_log off; client_max_body_size 0;
      ${temporary.map((name) => `${name}_temp_path ${name};`).join(" ")}
      upstream members { server ${addresses[0]}; keepalive 4; }
      server {
        listen 127.0.0.1:${front} http2 ${tls ? "ssl" : ""}; ${secure ?? ""}
        location / { grpc_pass ${tls ? "grpcs" : "grpc"}://members; }
      }
    }`;
  const file = await stage.write("nginx.conf", config);
  stage.start("nginx", ["-e", "stderr", "-p", stage.folder, "-c", file]);
  await worksThrough(stage, port, front);
}

async function haproxy(stage: Stage, port: EtcdPort): Promise<void> {
  const { addresses, tls } = port;
  const [front = 0] = await freePorts(1);
  const config = `listen etcd
    mode http
    timeout connect 20s
    timeout client 60s
    timeout server 60s
    bind 127.0.0.1:${front} ${tls ? `ssl crt ${tls.server} alpn h2` : "proto h2"}
    server one ${addresses[0]} ${tls ? `ssl crt ${tls.cert} ca-file ${tls.ca} alpn h2,http/1.1` : "proto h2"}\n`;
  stage.start("haproxy", ["-db", "-f", await stage.write("haproxy.cfg", config)]);
  await worksThrough(stage, port, front);
  const curl = (path: string, ...more: string[]) =>
    run(
      "curl",
      "-sSf",
      "--noproxy",
      "*",
      `${port.scheme}://localhost:${front}${path}`,
      ...more,
      ...(tls ? ["--cacert", tls.ca] : ["--http2-prior-knowledge"]),
    );
  assert.match(await curl("/health"), /"health":"true"/);
  const { kvs } = JSON.parse(await curl("/v3/kv/range", "-d", `{"key":"${btoa("via")}"}`));
  assert.ok(atob(kvs[0].value) === LARGE);
}

/** Small and large calls, streams in both directions, a status, and a gRPC check of the member itself. */
async function worksThrough(stage: Stage, port: EtcdPort, front: number): Promise<void> {
  const { cluster, scheme, tls } = port;
  const start = (line: string) => startEtcdctl(stage, port, line, `localhost:${front}`);
  const first = await eventually("the proxy serves", () => outputOf(start("put via 1 -w=json")));
  const watch = start(`watch via --rev=${JSON.parse(first).header.revision}`);
  await watch.saw(/^PUT\nvia\n1\n/);
  const put = start("put via");
  put.child.stdin?.end(LARGE);
  await outputOf(put);
  assert.ok((await outputOf(start("get via"))) === `via\n${LARGE}\n`);
  await eventually("the large event", () => watch.output().out.endsWith(`${LARGE}\n`));
  assert.equal(await outputOf(start("lock via-lock echo mine")), "mine\n");
  assert.match(await outputOf(start("endpoint status")), /, true, false, /);
  const refused = start("lease revoke 1");
  await refused.ended;
  assert.match(refused.printed(), /etcdserver: requested lease not found/);

  const consul = (path: string, ...more: string[]) =>
    run(
      "curl",
      ...[
        "-sSf",
        "--noproxy",
        "*",
        `${scheme}://${cluster.node(1).apiAddress}/v1/${path}`,
        ...more,
      ],
      ...(tls ? ["--cacert", tls.ca, "-H", `x-consul-token: ${tls.token}`] : []),
    );
  const secure = tls && { GRPCUseTLS: true, TLSSkipVerify: true };
  const Check = { GRPC: `127.0.0.1:${front}`, Interval: "1s", ...secure };
  await consul(
    "agent/service/register",
    "-XPUT",
    "-d",
    JSON.stringify({ Name: `p${front}`, Check }),
  );
  await eventually("the check passes", async () =>
    assert.match(await consul(`health/checks/p${front}`), /gRPC health: SERVING/),
  );
}

const CLIENTS = [
  ["CoreDNS, with etcd's Go client 3.5.0", ["coredns", "dig", "etcdctl"], coreDns],
  ["python3-etcd3, also with gzip", [PYTHON_ETCD3, "etcdctl"], python],
  ["npm's etcd3", [], npmEtcd3],
  ["nghttp and h2load", ["nghttp", "h2load", "etcdctl"], nghttp2],
  ["through nginx", ["nginx", "curl", "etcdctl"], nginx],
  ["through HAProxy", ["haproxy", "curl", "etcdctl"], haproxy],
] as const;

for (const usesTls of sampled([true, false])) {
  describe(usesTls ? "the etcd port with TLS" : "the etcd port without TLS", () => {
    let port: EtcdPort;
    before(async () => {
      port = await startEtcdPort(1, usesTls);
    });
    after(() => port.cluster.stop());
    for (const [name, programs, body] of CLIENTS)
      it(
        name,
        withPrograms(programs, (stage) => body(stage, port)),
      );
  });
}
