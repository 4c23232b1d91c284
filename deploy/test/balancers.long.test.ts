/** The files of deploy/balancers, with nothing changed but their addresses. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import {
  ask,
  type CaucusProcess,
  type Endpoint,
  type ProcessCluster,
  readConsistent,
  withCluster,
  write,
} from "@caucus/cli/testing";
import { needs, start, temporaryFolder, textOf } from "@caucus/e2e/testing";
import { createSecret } from "@caucus/security";

const lacksStream =
  existsSync("/etc/nginx/modules-enabled") &&
  !existsSync("/usr/lib/nginx/modules/ngx_stream_module.so");
const NGINX = lacksStream ? { skip: "not installed: libnginx-mod-stream" } : needs("nginx");

const BALANCERS = {
  "haproxy.cfg": (file: string): CaucusProcess => start("haproxy", "-db", "-f", file),
  "nginx.conf": (file: string): CaucusProcess =>
    start(
      "nginx",
      "-c",
      file,
      "-e",
      "stderr",
      "-g",
      `daemon off; master_process off; pid ${file}.pid;`,
    ),
};

/** `front` gives the endpoint that stands for a port of the file. */
async function withBalancer(
  name: keyof typeof BALANCERS,
  isSecured: boolean,
  body: (cluster: ProcessCluster, front: (port: number) => Endpoint) => Promise<void>,
): Promise<void> {
  const ports = await freePorts(5);
  const frontOf = (port: number): string => `127.0.0.1:${ports[3 + port - 10_000]}`;
  const formedBy = (addresses: readonly string[], position: number): string[] => [
    `--join=${addresses.toSpliced(position, 1)}`,
    `--health-addr=127.0.0.1:${ports[position]}`,
  ];
  const security = isSecured ? { secret: createSecret() } : {};
  await withCluster({ ports: "shared", formedBy, ...security }, async (cluster) => {
    const text = textOf(`deploy/balancers/${name}`)
      .replace(/ \*?:(\d+)/g, (_, port) => ` ${frontOf(Number(port))}`)
      .replace(/(?<=\.(\d):10000 port )10100/g, (_, label) => String(ports[label - 1]))
      .replace(/10\.0\.0\.(\d):10000/g, (_, label) => cluster.node(Number(label)).apiAddress);
    await using folder = await temporaryFolder();
    await writeFile(join(folder.path, name), text);
    await using _balancer = BALANCERS[name](join(folder.path, name));
    await body(cluster, (port) => ({ apiAddress: frontOf(port), tls: cluster.node(1).tls }));
  });
}

/** The labels of the nodes that twelve requests at once reach. */
async function reached(front: Endpoint): Promise<Set<number>> {
  const answers = await Promise.all(Array.from({ length: 12 }, () => ask(front, "/health")));
  return new Set(answers.map(({ body }) => (body as { node_id: number }).node_id));
}

/** Kills the leader amid writes. Returns how long no write succeeded, in ms. */
async function failOver(cluster: ProcessCluster, front: Endpoint): Promise<number> {
  const leader = await cluster.leader();
  const keys = Array.from({ length: 150 }, (_, number) => `key-${number}`);
  let gapMs = 0;
  for (const [number, key] of keys.entries()) {
    if (number === 50) leader.signal("SIGKILL");
    const beganMs = performance.now();
    const mayFail = number >= 50 && number < 100;
    await (mayFail
      ? eventually(key, () => write(front, key, key), 15_000)
      : write(front, key, key));
    gapMs = Math.max(gapMs, performance.now() - beganMs);
  }
  for (const key of keys) assert.equal((await readConsistent(front, key)).value, key);
  return Math.round(gapMs);
}

for (const isSecured of [false, true]) {
  const mode = isSecured ? "with a secret" : "plain";
  for (const [program, name] of [
    ["haproxy", "haproxy.cfg"],
    ["nginx", "nginx.conf"],
  ] as const) {
    test(
      `S3-72: ${program}, ${mode}, spreads clients and outlasts the leader`,
      program === "nginx" ? NGINX : needs(program),
      (t) =>
        withBalancer(name, isSecured, async (cluster, front) => {
          await eventually("all nodes", async () => (await reached(front(10_000))).size === 3);
          t.diagnostic(`no write for ${await failOver(cluster, front(10_000))} ms`);
        }),
    );
  }
}

test("haproxy's second port follows the leader", needs("haproxy"), (t) =>
  withBalancer("haproxy.cfg", true, async (cluster, front) => {
    const reachesLeader = async (): Promise<void> =>
      assert.deepEqual([...(await reached(front(10_001)))], [(await cluster.leader()).label]);
    await eventually("the first leader", reachesLeader);
    t.diagnostic(`no write for ${await failOver(cluster, front(10_001))} ms`);
    await eventually("the next leader", reachesLeader);
  }),
);
