/** A member that has two addresses for each of HTTP, etcd and DNS. */
import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { connect as connectByTls, type SecureVersion } from "node:tls";
import { parseAddress, silentLogger } from "@caucus/base";
import { eventually, freePorts, needs } from "@caucus/base/testing";
import { parseOptions } from "@caucus/cli-base";
import { whyNotListen } from "@caucus/cli-base/process";
import { startMember } from "@caucus/daemon";
import { NODE_SCHEMA, resolveMemberSettings } from "@caucus/daemon/options";
import { authorityBundle, createSecret, rootCredentials } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";
import { scratchFolder, startCaucus } from "../testing/index.ts";

type Pair = readonly [string, string];

const MEMBER = ["--id=1", "--bootstrap", "--storage=memory", "--gossip-look-ms=0"];

async function pairs(second = "127.0.0.1") {
  const ports = await freePorts(6);
  const pair = (at: number): Pair => [`127.0.0.1:${ports[at]}`, `${second}:${ports[at + 3]}`];
  const [http, etcd, dns] = [pair(0), pair(1), pair(2)];
  const flags = [...MEMBER, `--listen=${http}`, `--etcd-addr=${etcd}`, `--dns-addr=${dns}`];
  return { http, etcd, dns, flags };
}

function startHere(flags: readonly string[]): ReturnType<typeof startMember> {
  const parsed = parseOptions(NODE_SCHEMA, flags);
  assert.ok(parsed.kind === "values");
  return startMember(resolveMemberSettings(parsed.values, 1, "1.2.3"), silentLogger);
}

async function assertFree(addresses: readonly string[]): Promise<void> {
  for (const address of addresses)
    for (const protocol of ["tcp", "udp"] as const)
      assert.equal(await whyNotListen({ address, protocol }), undefined, address);
}

async function open(t: TestContext, address: string): Promise<Socket> {
  const socket = connect(parseAddress(address) ?? assert.fail()).on("error", () => {});
  t.after(() => socket.destroy());
  await once(socket, "connect");
  return socket.resume();
}

test("if a second address is taken, the start fails and leaves nothing open", async () => {
  const { dns, etcd, flags, http } = await pairs();
  for (const [[, taken], option] of [
    [http, "--listen"],
    [etcd, "--etcd-addr"],
    [dns, "--dns-addr"],
  ] as const) {
    await using other = createServer().listen(parseAddress(taken));
    await once(other, "listening");
    await assert.rejects(startHere(flags), new RegExp(`${taken} is in use .* ${option}$`));
    await assertFree([...http, ...etcd, ...dns].filter((address) => address !== taken));
  }
});

test("the limits on connections hold for all addresses together, and a stop frees them all", async (t) => {
  const { dns, etcd, flags, http } = await pairs();
  const member = await startHere([...flags, "--connections-max=2", "--close-grace-ms=1"]);
  try {
    for (const [first, second] of [http, etcd]) {
      const sockets: Socket[] = [];
      for (const address of [first, first, second]) {
        const socket = await open(t, address);
        sockets.push(socket);
        socket.write("GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n");
        await once(socket, "data");
      }
      await eventually("one has to go", () => sockets.some(({ closed }) => closed));
    }
    const idleAtMs = performance.now() + 10_000;
    const oldest = await open(t, dns[0]);
    await Array.fromAsync({ length: 256 }, () => open(t, dns[1]));
    await eventually("the oldest client of DNS has to go", () => oldest.closed);
    assert.ok(performance.now() < idleAtMs, "it was only closed for being idle");
  } finally {
    await member.stop();
  }
  await assertFree([...http, ...etcd, ...dns]);
});

test("the rate limit holds for all addresses together", async () => {
  const { flags, http } = await pairs();
  const member = await startHere([...flags, "--rate-limit-max=1"]);
  try {
    const statuses = await Array.fromAsync(http, async (address) => {
      const answer = await fetch(`http://${address}/api/cluster`);
      await answer.bytes();
      return answer.status;
    });
    assert.deepEqual(statuses, [200, 429]);
  } finally {
    await member.stop();
  }
});

/** The version that was agreed, or the code of the error. */
async function handshake(address: string, maxVersion: SecureVersion, servername = "") {
  const { host = "", port = 0 } = parseAddress(address) ?? {};
  const socket = connectByTls({ host, port, maxVersion, servername, rejectUnauthorized: false });
  try {
    await once(socket, "secureConnect");
    return socket.getProtocol();
  } catch (thrown) {
    return (thrown as NodeJS.ErrnoException).code;
  } finally {
    socket.destroy();
  }
}

test("a secured member guards and certifies each address", needs("127.0.0.2"), async (t) => {
  const { dns, etcd, flags, http } = await pairs("127.0.0.2");
  const [secret, secretFile] = [createSecret(), join(scratchFolder(t), "secret")];
  writeFileSync(secretFile, secret.reveal(), { mode: 0o600 });
  const rpc = `127.0.0.1:${(await freePorts(1))[0]}`;
  const more = [`--secret-file=${secretFile}`, `--rpc-addr=${rpc}`, "--dns-role=reader"];
  await using node = startCaucus(["node", ...flags, ...more], { CAUCUS_TLS_MIN_VERSION: "1.3" });
  const [line] = await node.saw(/^.*listening on.*\n/m);
  const { also, ...logged } = JSON.parse(line);
  assert.deepEqual([also, logged.etcd, logged.dns], [http[1], etcd.join(), dns.join()]);

  const [ca, root] = [await authorityBundle([secret]), await rootCredentials([secret])];
  for (const address of http) {
    assert.equal((await requestHttps(`https://${address}/api/cluster`, { ca })).status, 401);
    assert.match(await (await fetch(`http://${address}/api/cluster`)).text(), /speaks TLS/);
  }
  for (const address of etcd) {
    const url = `https://${address}/v3/cluster/member/list`;
    assert.notEqual((await requestHttps(url, { ca, json: {} })).status, 200);
    await eventually("the first address is advertised", async () => {
      const { members } = JSON.parse((await requestHttps(url, { ...root, json: {} })).text);
      assert.deepEqual(members[0].clientURLs, [`https://${etcd[0]}`]);
    });
  }
  for (const address of dns) {
    const resolver = new Resolver();
    resolver.setServers([address]);
    await eventually("an answer", () => resolver.resolve4("node-1.node.consul"));
  }

  await t.test("--tls-min-version holds on every port, also after a reload", async () => {
    writeFileSync(secretFile, `${secret.reveal()}\n${createSecret().reveal()}`);
    await node.saw(/reloaded/);
    for (const address of [...http, ...etcd, rpc]) {
      assert.equal(await handshake(address, "TLSv1.3"), "TLSv1.3");
      for (const name of ["", "cluster.caucus.internal", "peer.caucus.internal"])
        assert.match(String(await handshake(address, "TLSv1.2", name)), /^(ERR_SSL|ECONNRESET)/);
    }
  });
});
