import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { writeFile } from "node:fs/promises";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { runCommand, startCaucus, withCluster } from "@caucus/cli/testing";
import { createSecret, formatKeyId, rootCredentials } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";

const PLAIN_SYN = Buffer.from("\x53\xb0\0\0\0\0\x07\0testing", "latin1");

test("H130, H133: a real agent works with the agent secret, and says so when it has a wrong one", async () => {
  const secret = createSecret();
  await withCluster({ size: 1, ports: "shared", secret }, async (cluster) => {
    const seed = cluster.node(1).apiAddress;
    const [port = 0, healthPort] = await freePorts(2);
    const [secretFile, tokenFile] = [`${cluster.secretFile}-agent`, `${cluster.secretFile}-token`];
    await writeFile(secretFile, secret.agent.reveal(), { mode: 0o600 });
    const argv = ["node", "--secret-file", secretFile, "--seed", seed];
    await using agent = startCaucus([
      ...argv,
      "--listen",
      `127.0.0.1:${port}`,
      "--health-addr",
      `127.0.0.1:${healthPort}`,
    ]);
    await agent.saw(/listening on http:/);
    const token = await eventually("a token", async () => {
      const asked = {
        ...(await rootCredentials([secret])),
        json: { name: "app", roles: ["admin"] },
      };
      return JSON.parse((await requestHttps(`https://${seed}/api/auth/tokens`, asked)).text).token;
    });
    await writeFile(tokenFile, token, { mode: 0o600 });
    const run = (...words: readonly string[]) =>
      runCommand([...words, "--endpoint", `http://127.0.0.1:${port}`]);
    await eventually(
      "a write",
      async () => (await run("kv", "put", "a", "1", "--token-file", tokenFile)).code === 0,
    );
    assert.equal((await run("kv", "get", "a", "--token-file", tokenFile)).out, "1");
    assert.match((await run("members", "--token-file", tokenFile)).out, new RegExp(seed));
    assert.deepEqual([(await run("kv", "get", "a")).code, (await run("members")).code], [14, 14]);

    const shows = (path: string, text: string) =>
      eventually(text, async () =>
        (await (await fetch(`http://127.0.0.1:${healthPort}${path}`)).text()).includes(text),
      );
    const socket = createSocket("udp4");
    socket.send(PLAIN_SYN, port, "127.0.0.1", () => socket.close());
    await shows("/metrics/prometheus", 'caucus_gossip_refused_total{reason="plain"} 1');
    const wrong = createSecret().agent;
    await writeFile(secretFile, wrong.reveal());
    await shows(
      "/readyz",
      `with the secret ${formatKeyId(secret.keyId)}, but this node has only ${formatKeyId(wrong.keyId)}`,
    );

    const [other] = await freePorts(1);
    const open = await runCommand([
      ...argv,
      "--listen",
      `0.0.0.0:${other}`,
      "--public-addr",
      `127.0.0.1:${other}`,
    ]);
    assert.equal(open.code, 2);
    assert.match(open.err, /an agent secret can't issue a certificate.*--tls-cert-file/s);
  });
});
