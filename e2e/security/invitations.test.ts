/** H122: invitations, between real nodes. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { readFile, stat, writeFile } from "node:fs/promises";
import { after, test } from "node:test";
import { createServer } from "node:tls";
import { eventually, portOf } from "@caucus/base/testing";
import { ask, type Endpoint, ProcessCluster, runCommand } from "@caucus/cli/testing";
import { acceptInvitation } from "@caucus/daemon";
import {
  authorityBundle,
  CLUSTER_SERVER_NAME,
  createInvitation,
  createSecret,
  parseInvitation,
} from "@caucus/security";
import { certificateFor } from "@caucus/security/testing";

const secret = createSecret();
// Mixed mode, in which plain requests reach the routes too.
const cluster = await ProcessCluster.start({
  size: 1,
  ports: "shared",
  secret,
  flags: ["--security-mode", "mixed", "--gossip-look-ms=100"],
});
after(() => cluster.stop());

const first = cluster.node(1);
const AS_ROOT = ["--endpoint", first.apiAddress, "--secret-file", cluster.secretFile];
const tls = { ca: await authorityBundle([secret]) };
const invitationFile = `${cluster.secretFile}-invitation`;

async function invite(...flags: string[]): Promise<string> {
  const { code, err, out } = await runCommand(["invite", ...AS_ROOT, ...flags]);
  assert.equal(code, 0, err);
  await writeFile(invitationFile, out);
  return parseInvitation(out.trim(), "it").code;
}

async function redeem(
  code: string,
  at: Endpoint = { apiAddress: first.apiAddress, tls },
): Promise<number> {
  return (await ask(at, "/api/auth/invitations/redeem", { json: { code } })).status;
}

const shortLived = await invite("--ttl-ms", "1000");
const expiredAtMs = Date.now() + 1_100;

test("an invited node fetches the secret, keeps it to itself, and joins", async () => {
  const code = await invite();
  const kept = `${cluster.secretFile}-2`;
  await assert.rejects(acceptInvitation(invitationFile, `${kept}/nowhere`), /can't be written/);
  const second = await cluster.add({ label: 2, flags: [] });
  second.flags = [
    "--invitation-file",
    invitationFile,
    "--secret-file",
    kept,
    "--security-mode=mixed",
  ];
  await second.start();
  await cluster.ready();
  assert.equal(await readFile(kept, "utf8"), `${secret.reveal()}\n`);
  assert.equal((await stat(kept)).mode & 0o777, 0o600);
  assert.deepEqual(await acceptInvitation(invitationFile, kept), [first.rpcAddress], "a restart");
  await assert.rejects(acceptInvitation(invitationFile, `${kept}b`), { code: "permission_denied" });
  for (const hidden of [code, secret.reveal()])
    assert.ok(!(first.output + second.output).includes(hidden.slice(16)));
  const { out } = await runCommand(["secret", "status", ...AS_ROOT]);
  assert.match(out, /^1 +mixed +(\w{8}) .*^2 +mixed +\1 .*^Safe now/ms);
});

test("of many who use one invitation at once on different nodes, one gets the secret", async () => {
  const code = await invite();
  const tries = [...cluster.nodes, ...cluster.nodes, ...cluster.nodes].map(({ apiAddress }) =>
    redeem(code, { apiAddress, tls }),
  );
  assert.deepEqual((await Promise.all(tries)).sort(), [200, 403, 403, 403, 403, 403]);
});

test("an expired or altered invitation is refused, and so is a good one without TLS", async () => {
  await eventually("it has expired", () => Date.now() > expiredAtMs);
  const code = await invite();
  for (const bad of [
    shortLived,
    code.slice(0, 16).padEnd(80, "0"),
    code.slice(1),
    "é".repeat(80),
    "",
  ]) {
    assert.equal(await redeem(bad), 403);
  }
  assert.equal(await redeem(code, { apiAddress: first.apiAddress }), 403);
  assert.equal(await redeem(code), 200);
});

test("neither an administrator nor the anonymous can invite", async () => {
  const { body } = await ask(first, "/api/auth/tokens", { json: { name: "a", roles: ["admin"] } });
  const tokenFile = `${cluster.secretFile}-token`;
  await writeFile(tokenFile, (body as { token: string }).token);
  assert.match(
    (await runCommand(["invite", ...AS_ROOT, "--token-file", tokenFile])).err,
    /takes the cluster's secret/,
  );
  assert.equal(
    (await ask({ apiAddress: first.apiAddress }, "/api/auth/invitations", { json: {} })).status,
    401,
  );
});

test("a node with another CA is sent nothing", async (t) => {
  let bytes = 0;
  const impostor = createServer(
    await certificateFor(createSecret(), CLUSTER_SERVER_NAME),
    (socket) =>
      socket
        .on("error", () => {})
        .on("data", ({ length }) => {
          bytes += length;
          socket.destroy();
        }),
  );
  await once(impostor.listen(0, "127.0.0.1"), "listening");
  t.after(() => impostor.close());
  await writeFile(
    invitationFile,
    createInvitation(secret, { api: [`127.0.0.1:${portOf(impostor)}`], rpc: [] }).text,
  );
  const kept = `${cluster.secretFile}-3`;
  await assert.rejects(acceptInvitation(invitationFile, kept), /certificate/);
  assert.deepEqual([bytes, existsSync(kept)], [0, false]);
});
