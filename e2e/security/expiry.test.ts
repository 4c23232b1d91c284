/** Certificates and tokens that expire while real nodes serve their clients. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { Agent, type AgentOptions, get } from "node:https";
import { type TestContext, test } from "node:test";
import { connect } from "node:tls";
import { eventually, freePorts } from "@caucus/base/testing";
import { ask, RegistryCluster, runCommand, startProgram } from "@caucus/cli/testing";
import { createClient, nodeTransport } from "@caucus/client";
import { createSecret, rootCredentials } from "@caucus/security";
import { certificateFor, requestHttps } from "@caucus/security/testing";

const secret = createSecret();
const root = await rootCredentials([secret]);
const { ca } = root;

/** Like Go's clients, it keeps its connections, and takes the current certificate only for a new one. */
function agentWith(current: () => AgentOptions): Agent {
  const agent = new Agent({ keepAlive: true });
  agent.createConnection = ({ port }) => connect(Number(port), "127.0.0.1", { ca, ...current() });
  return agent;
}

/** Returns the list to which the received frames are added. */
async function openWebSocket(url: string, pair: AgentOptions): Promise<Buffer[]> {
  const headers = {
    connection: "upgrade",
    upgrade: "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": `${"A".repeat(22)}==`,
  };
  const [, webSocket] = await once(get(`${url}/api/socket`, { ca, ...pair, headers }), "upgrade");
  const frames: Buffer[] = [];
  webSocket
    .on("data", (frame: Buffer) => {
      frames.push(frame);
      if (frame.includes("expires")) webSocket.destroy();
    })
    .on("error", () => {});
  return frames;
}

/** An agent with the cluster's secret serves HTTPS, and takes root's certificate. Returns a URL of its own. */
async function startTlsAgent(t: TestContext, { members }: RegistryCluster): Promise<string> {
  const listen = `127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [`--listen=${listen}`, `--secret-file=${members.secretFile}`];
  const { child } = startProgram(process.execPath, [members.node(1).program, "node", ...flags]);
  t.after(() => child.kill("SIGKILL"));
  await eventually("the agent serves", () => requestHttps(`https://${listen}/livez`, root));
  return `https://${listen}/members`;
}

async function outlastAsRoot(url: string): Promise<void> {
  const endMs = Date.now() + 5_000;
  let pair = await rootCredentials([secret], 5_000);
  const agent = agentWith(() => pair);
  for (; Date.now() < endMs + 500; pair = root)
    assert.equal((await requestHttps(url, { agent })).status, 200);
}

function watchNews({ members }: RegistryCluster, pairFile: string) {
  const { apiAddress, program } = members.node(1);
  const flags = [
    `--endpoint=${apiAddress}`,
    `--secret-file=${members.secretFile}`,
    `--cert-file=${pairFile}`,
    `--key-file=${pairFile}`,
  ];
  return startProgram(process.execPath, [program, "kv", "watch", "news", ...flags]);
}

test("N105: clients of HTTP go on with a renewed certificate, and are refused without one", async (t) => {
  const etcd = `127.0.0.1:${(await freePorts(1))[0]}`;
  await using cluster = await RegistryCluster.start({ secret, flags: [`--etcd-addr=${etcd}`] });
  const { secretFile } = cluster.members;
  const url = `https://${cluster.members.node(1).apiAddress}`;
  const admin = createClient({ endpoints: [url], transport: nodeTransport(root) });
  await admin.auth.setUser("cert:app", { roles: ["admin"] });
  const { revision } = await admin.write("quiet", "1");
  let release: (() => void) | undefined;
  const holding = admin.lock(
    "job",
    () =>
      new Promise<void>((resolve) => {
        release = resolve;
      }),
    { signal: t.signal },
  );
  await eventually("the lock is held", () => release !== undefined);
  const edge = await startTlsAgent(t, cluster);
  const endMs = Date.now() + 8_000;
  const old = await certificateFor(secret, "app", { lifetimeMs: 8_000 });
  const outlasting = outlastAsRoot(edge);
  let [pair, latePair] = [old, old];
  const [agent, late] = [agentWith(() => pair), agentWith(() => latePair)];
  const file = `${secretFile}.app`;
  await writeFile(file, `${old.cert}\n${old.key}`);
  const command = watchNews(cluster, file);
  t.after(() => command.child.kill("SIGKILL"));
  const client = createClient({
    endpoints: [url],
    transport: nodeTransport({ ca, readCertificate: () => pair }),
  });
  const locking = client.lock("job", async () => {}, { signal: t.signal });
  const waits = [`v1/kv/quiet?index=${revision}`, "api/watch?key=quiet", "api/registry/watch"].map(
    (path) => requestHttps(`${url}/${path}`, { agent }),
  );
  const frames = await openWebSocket(url, old);
  const write = async (by: Agent) => [
    (await requestHttps(`${url}/v1/kv/a`, { agent: by, method: "PUT", json: 1 })).status,
    (await requestHttps(`https://${etcd}/v3/kv/put`, { agent: by, json: { key: "YQ==" } })).status,
  ];
  const isWatching = (value: string) =>
    eventually("the command sees a write", async () => {
      await admin.write("news", value);
      assert.match(command.printed(), new RegExp(value));
    });
  for (const by of [agent, late]) assert.deepEqual(await write(by), [200, 200]);
  // The command gets time to connect with the old certificate.
  while (Date.now() < endMs - 5_000) assert.deepEqual(await write(agent), [200, 200]);

  pair = await certificateFor(secret, "app");
  await writeFile(file, `${pair.cert}\n${pair.key}`);
  while (Date.now() < endMs + 1_100) assert.deepEqual(await write(agent), [200, 200]);
  for (const { status, text } of await Promise.all(waits))
    assert.deepEqual([status, /error/.test(text)], [200, false], text);
  assert.ok(
    Buffer.concat(frames).includes("\x03\xe9the certificate", 0, "latin1"),
    "closed with 1001",
  );
  await isWatching("after");
  release?.();
  await Promise.all([holding, locking, outlasting]);
  assert.deepEqual(JSON.parse((await requestHttps(`${url}/api/auth/refusals`, root)).text), {
    of_agent: false,
    clients: [],
    expiring: [],
  });

  assert.deepEqual(await write(late), [403, 401]);
  latePair = pair;
  assert.deepEqual(await write(late), [200, 200]);
});

test("N106, N107: the doctor announces the end of an agent's token, and the agent says why it is refused", async () => {
  await using cluster = await RegistryCluster.start({ secret });
  const { secretFile } = cluster.members;
  await writeFile(`${secretFile}.default`, randomUUID());
  const agent = await cluster.addAgent("edge", [
    `--consul-default-token-file=${secretFile}.default`,
  ]);
  const logs = (line: RegExp) => eventually(`${line}`, () => assert.match(agent.output, line));
  await logs(/refuse the token in --consul-default-token-file: the credential is not valid/);
  const give = async (ttl: string): Promise<string> => {
    const token = await cluster.caucus(
      "auth",
      "token",
      "create",
      "agents",
      "--roles=agents",
      `--ttl=${ttl}`,
    );
    await writeFile(agent.flags[agent.flags.indexOf("--agent-token-file") + 1] ?? "", token);
    return token.split("_")[1] ?? "";
  };
  const member = cluster.members.node(1);
  const doctor = () =>
    runCommand(["doctor", `--endpoint=${member.apiAddress}`, `--secret-file=${secretFile}`]);
  const id = await give("9s");
  const subject = `the token ${id} of token:agents at 127.0.0.1`;
  await eventually("a member's report has it", async () =>
    assert.match(
      JSON.stringify((await ask(member, "/api/cluster/reports")).body),
      new RegExp(subject),
    ),
  );
  assert.match((await doctor()).out, new RegExp(`problem +credentials +${subject} expire`));
  await logs(/refuse the token in --agent-token-file.*: the credential has expired/);
  // H230, as a probe without a credential sees it.
  const probe = async (query: string): Promise<number> =>
    (await fetch(`http://${agent.apiAddress}/readyz${query}`)).status;
  assert.deepEqual([await probe(""), await probe("?strict")], [200, 503]);
  const atAgent = await runCommand(["doctor", `--endpoint=http://${agent.apiAddress}`]);
  assert.match(atAgent.out, /problem +agents .*members refuse/);
  const { code, out } = await doctor();
  assert.match(out, /its credential has expired\n.*give it a new credential/);
  assert.deepEqual([code, /give it a role/.test(out)], [15, false]);
  await give("never");
  await logs(/accept this agent's token again/);
  assert.equal(await probe("?strict"), 200);
  await cluster.caucus("auth", "token", "revoke", id);
  assert.doesNotMatch((await doctor()).out, /^\w+ +credentials/m);
});
