/** The procedures of docs/operating/security.md, while clients write and never try twice. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually, needs } from "@caucus/base/testing";
import {
  ask,
  clusterView,
  KeptAliveClient,
  metric,
  type NodeProcess,
  type ProcessCluster,
  readConsistent,
  runCommand,
  withCluster,
  write,
} from "@caucus/cli/testing";
import {
  authorityBundle,
  createSecret,
  formatKeyId,
  rootCredentials,
  type SecretRing,
} from "@caucus/security";
import { certificateFor } from "@caucus/security/testing";

const DAY_MS = 86_400_000;
const WRITERS = 9;
/** After this many writes, a writer connects anew, and so meets the current certificate. */
const WRITES_PER_CONNECTION = 50;
const [OLD, NEW] = [createSecret(), createSecret()];

class Load {
  /** For further connections. */
  secured: { readonly ca: string; readonly token: string } | undefined;
  readonly #failures: string[] = [];
  #writes = 0;
  #slowestMs = 0;
  #isOver = false;

  /** Writes during `body`, which resolves with the number of leaders that it has stopped. */
  async during(
    t: TestContext,
    cluster: ProcessCluster,
    body: () => Promise<number>,
  ): Promise<void> {
    const termOf = async (): Promise<number> => (await clusterView(await cluster.leader())).term;
    const before = await termOf();
    const writers = Array.from({ length: WRITERS }, (_, at) => this.#write(cluster, at));
    try {
      await this.goesOn();
      const handOvers = await body();
      await this.goesOn();
      const terms = (await termOf()) - before;
      t.diagnostic(
        `${this.#writes} writes, ${this.#failures.length} failed, slowest ${Math.round(this.#slowestMs)} ms; ${terms} new terms, ${handOvers} hand-overs`,
      );
      assert.equal(terms, handOvers);
    } finally {
      this.#isOver = true;
      await Promise.all(writers);
    }
    assert.deepEqual(this.#failures.slice(0, 10), []);
  }

  async goesOn(): Promise<void> {
    const target = this.#writes + 2 * WRITERS * WRITES_PER_CONNECTION;
    await eventually("writes go on", () => this.#writes >= target);
  }

  async #write({ nodes }: ProcessCluster, writer: number): Promise<void> {
    while (!this.#isOver) {
      const client = new KeptAliveClient(nodes, writer, this.secured);
      for (let count = 0; count < WRITES_PER_CONNECTION; count++) {
        const beginMs = performance.now();
        const answer = await client
          .ask("POST", "/api/write", { key: `${writer}/${count}`, value: "v" })
          .catch((error) => ({ status: 0, body: String(error) }));
        if (answer.status !== 200) this.#failures.push(JSON.stringify(answer));
        this.#slowestMs = Math.max(this.#slowestMs, performance.now() - beginMs);
        this.#writes++;
      }
      client.close();
    }
  }
}

async function replaceFile(path: string, text: string): Promise<void> {
  await writeFile(`${path}.next`, text, { mode: 0o600 });
  await rename(`${path}.next`, path);
}

function putRing(path: string, ring: SecretRing): Promise<void> {
  return replaceFile(path, ring.map((secret) => secret.reveal()).join("\n"));
}

async function credentialsFrom(node: NodeProcess, ring: SecretRing): Promise<Load["secured"]> {
  const { body } = await ask(node, "/api/auth/tokens", {
    json: { name: "load", roles: ["writer"] },
  });
  return { ca: await authorityBundle(ring), token: (body as { token: string }).token };
}

async function statusSays(cluster: ProcessCluster, step: string): Promise<void> {
  const flags = ["--endpoint", cluster.node(1).apiAddress, "--secret-file", cluster.secretFile];
  await eventually(`the status says ${step}`, async () => {
    const { err, out } = await runCommand(["secret", "status", "--json", ...flags]);
    assert.ok(out.includes(`"step": "${step}"`), out + err);
  });
}

const secretFileOf = (node: NodeProcess): string => `${node.dataDirectory}.secret`;

async function migrate(cluster: ProcessCluster, load: Load): Promise<number> {
  let handOvers = 0;
  await putRing(cluster.secretFile, [OLD]);
  for (const mode of ["mixed", "required"]) {
    for (const node of cluster.nodes) {
      await putRing(secretFileOf(node), [OLD]);
      if (node === (await cluster.leader())) handOvers++;
      await node.kill("SIGTERM");
      const joining = node.flags.slice(0, 2);
      node.flags = [...joining, "--secret-file", secretFileOf(node), "--security-mode", mode];
      node.tls = await rootCredentials([OLD]);
      await node.start();
      await cluster.ready();
      await load.goesOn();
    }
    if (mode === "mixed") {
      await statusSays(cluster, "wait");
      load.secured = await credentialsFrom(cluster.node(1), [OLD]);
    }
    await statusSays(cluster, mode === "mixed" ? "require" : "add");
  }
  return handOvers;
}

async function rotate(cluster: ProcessCluster, load: Load): Promise<number> {
  for (const ring of [[OLD, NEW], [NEW, OLD], [NEW]] as const) {
    const ids = new RegExp(`^${ring.map(({ keyId }) => formatKeyId(keyId)).join()}$`);
    await putRing(cluster.secretFile, ring);
    for (const node of cluster.nodes) {
      await putRing(secretFileOf(node), ring);
      node.tls = await rootCredentials(ring);
      await eventually("it has read the file", async () => {
        const { secrets } = (await ask(node, "/api/secrets")).body as { secrets: { id: string }[] };
        assert.match(secrets.map(({ id }) => id).join(), ids);
      });
      await load.goesOn();
      if (node.label === 1) await statusSays(cluster, "wait");
    }
    await statusSays(cluster, ring.length === 2 ? "swap-or-remove" : "add");
    load.secured = await credentialsFrom(cluster.node(1), ring);
    await load.goesOn();
  }
  const thief = { ...(await rootCredentials([OLD])), ca: await authorityBundle([NEW]) };
  assert.equal(
    (await ask({ apiAddress: cluster.node(1).apiAddress, tls: thief }, "/api/cluster")).status,
    401,
  );
  return 0;
}

for (const ports of ["shared", "separate"] as const) {
  test(`a plain cluster with ${ports} ports is secured, and its secret rotated, without a failed write or an election`, async (t) => {
    await withCluster({ ports }, async (cluster) => {
      const [migration, rotation] = [new Load(), new Load()];
      await migration.during(t, cluster, () => migrate(cluster, migration));
      rotation.secured = migration.secured;
      await rotation.during(t, cluster, () => rotate(cluster, rotation));
    });
  });
}

test("500 handshakes that never finish delay no client by a second, and are cut after ten", async (t) => {
  await withCluster({ size: 1, ports: "shared", secret: OLD }, async (cluster) => {
    const node = cluster.node(1);
    await write(node, "warm", "up");
    const sockets = Array.from({ length: 500 }, () =>
      connect(Number(node.apiAddress.split(":")[1]), "127.0.0.1"),
    );
    await Promise.all(
      sockets.map((socket) => new Promise((sent) => socket.write("\x16\x03\x01", sent))),
    );
    const beginMs = performance.now();
    await write(node, "a", "1");
    const servedMs = Math.round(performance.now() - beginMs);
    await Promise.all(sockets.map((socket) => once(socket, "close")));
    const cutMs = Math.round(performance.now() - beginMs);
    t.diagnostic(`served after ${servedMs} ms, all cut after ${cutMs} ms`);
    assert.ok(servedMs < 1_000 && cutMs < 11_500);
    assert.equal(await metric(node, 'caucus_tls_handshake_failures_total{reason="timeout"}'), 500);
  });
});

/** Unlike a replaced `Date`, this library also moves the clock by which OpenSSL judges. */
const libfaketime = spawnSync("faketime", ["-m", "now", "printenv", "LD_PRELOAD"])
  .stdout?.toString()
  .trim();
const { skip } = needs("faketime");

test("a cluster starts after 400 days, and renews its certificates a week later while clients write", {
  skip,
}, async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "caucus-clock-"));
  const clock = join(directory, "offset");
  const variables = {
    LD_PRELOAD: libfaketime,
    FAKETIME_TIMESTAMP_FILE: clock,
    FAKETIME_CACHE_DURATION: "1",
    FAKETIME_DONT_FAKE_MONOTONIC: "1",
  };
  Object.assign(process.env, variables);
  t.after(async () => {
    for (const name of Object.keys(variables)) delete process.env[name];
    await rm(directory, { recursive: true });
  });
  const root = await certificateFor(OLD, "caucus://root", {
    nowMs: Date.now() - 500 * DAY_MS,
    lifetimeMs: 600 * DAY_MS,
  });
  await replaceFile(clock, "-408d");
  // To this process, the certificates of that time have expired.
  await withCluster(
    { secret: OLD, tls: { ...root, rejectUnauthorized: false } },
    async (cluster) => {
      const endIn = (days: number): Promise<unknown> =>
        eventually(`the certificates end in ${days} days`, async () => {
          for (const node of cluster.nodes) {
            const end = await metric(
              node,
              'caucus_tls_certificate_expiry_timestamp_seconds{use="peer"}',
            );
            assert.equal(Math.round((end * 1_000 - Date.now()) / DAY_MS), days);
          }
        });
      await endIn(30 - 408);
      await write(cluster.node(1), "a", "1");
      await Promise.all(cluster.nodes.map((node) => node.kill()));
      await replaceFile(clock, "-8d");
      await Promise.all(cluster.nodes.map((node) => node.start()));
      await endIn(30 - 8);
      assert.equal((await readConsistent(cluster.node(2), "a")).value, "1");
      await cluster.ready();
      const load = new Load();
      load.secured = await credentialsFrom(cluster.node(1), [OLD]);
      await load.during(t, cluster, async () => {
        await replaceFile(clock, "+0d");
        await endIn(30);
        return 0;
      });
    },
  );
});
