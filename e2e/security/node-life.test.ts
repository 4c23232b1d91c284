/** The life of one real node with a secret. The tests follow each other. */
import assert from "node:assert/strict";
import { mkdtemp, rename, rm, symlink, writeFile } from "node:fs/promises";
import { Agent } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { eventually, freePortRow, freePorts } from "@caucus/base/testing";
import {
  ask,
  notReadyReasons,
  ProcessCluster,
  readConsistent,
  runCommand,
  write,
} from "@caucus/cli/testing";
import { authorityBundle, type CertifiedKey, createSecret } from "@caucus/security";
import { certificateFor, requestHttps } from "@caucus/security/testing";

const [secret, firstCa, secondCa] = [createSecret(), createSecret(), createSecret()];
const directory = await mkdtemp(join(tmpdir(), "caucus-secured-"));

/** Replaces both files at once, as Kubernetes does. */
async function mount({ cert, key }: CertifiedKey): Promise<void> {
  const version = await mkdtemp(join(directory, "..version"));
  await writeFile(join(version, "cert"), cert);
  await writeFile(join(version, "key"), key);
  await symlink(version, join(directory, "..next"));
  await rename(join(directory, "..next"), join(directory, "..data"));
}

await mount(await certificateFor(firstCa, "127.0.0.1"));
const flags = ["cert", "key"].map(
  (part) => `--tls-${part}-file=${join(directory, "..data", part)}`,
);
const cluster = await ProcessCluster.start({
  size: 1,
  ports: "shared",
  secret,
  flags: [...flags, "--gossip-look-ms=100"],
});
const node = cluster.node(1);
after(() => Promise.all([cluster.stop(), rm(directory, { recursive: true })]));

test("new certificate files are taken unless they are broken, and no connection is lost", async () => {
  const url = `https://${node.apiAddress}/livez`;
  const [oldCa, newCa] = [await authorityBundle([firstCa]), await authorityBundle([secondCa])];
  const agent = new Agent({ keepAlive: true, ca: oldCa });
  await requestHttps(url, { agent });
  const next = await certificateFor(secondCa, "127.0.0.1");
  await mount({ ...next, key: "broken" });
  await eventually("it warns", async () =>
    assert.match((await notReadyReasons(node)).join(), /keeps using/),
  );
  await requestHttps(url, { ca: oldCa });
  assert.match(
    String((await ask(node, "/metrics/prometheus")).body),
    /^caucus_tls_reload_failures_total [12]$/m,
  );
  await mount(next);
  await eventually("the new one is served", () => requestHttps(url, { ca: newCa }), 15_000);
  // A new connection of this agent would not trust the node any longer.
  await requestHttps(url, { agent });
  agent.destroy();
});

test("a node without a secret does not listen on all interfaces", async () => {
  const [port] = await freePorts(1);
  const { code, err } = await runCommand([
    "node",
    "--listen",
    `0.0.0.0:${port}`,
    "--public-addr",
    "localhost",
  ]);
  assert.equal(code, 2);
  assert.match(err, /^caucus: without a secret, .*--secret-file.*loopback.*--insecure\n$/);
  const row = await freePortRow(5);
  const demo = await runCommand([
    "node",
    "--demo",
    `--listen=0.0.0.0:${row}`,
    `--gossip-addr=127.0.0.1:${row}`,
  ]);
  assert.match(demo.err, /or add --insecure/);
});

test("N120: the member does not start without its secret, nor fall back to mixed mode", async () => {
  await eventually("the switch", () => node.output.includes("requires authentication from now on"));
  await write(node, "a", "1");
  await node.kill("SIGTERM");
  node.flags = ["--insecure"];
  node.launch();
  assert.equal((await node.ended()).code, 2);
  assert.match(node.output, /caucus: this node's cluster requires security/);
  node.flags = ["--secret-file", cluster.secretFile, "--security-mode", "mixed"];
  await node.start();
  assert.equal((await ask({ apiAddress: node.apiAddress }, "/livez")).status, 400);
  assert.equal((await readConsistent(node, "a")).value, "1");
  assert.ok(!node.output.includes(secret.reveal().slice(16)));
});
