/** Systems that this machine is not, imitated by a module that is loaded before the command. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { createSecret } from "@caucus/security";
import { CAUCUS_BIN, type CaucusProcess, startProgram } from "../testing/caucus-process.ts";
import { ask } from "../testing/node-api.ts";
import { runCommand } from "../testing/run-command.ts";
import { scratchFolder, singleNode } from "../testing/scratch-node.ts";

/** The engines are loaded first, so that they are those of this machine. */
const MACOS = `
  const load = require("node:module").createRequire(${JSON.stringify(CAUCUS_BIN)});
  load("@nxtedition/rocksdb/binding.js");
  load("lmdb");
  Object.defineProperty(process, "platform", { value: "darwin" });`;

/** As with a kernel that was started with ipv6.disable=1. */
const NO_IPV6 = `
  const { Socket } = require("node:dgram");
  const { bind } = Socket.prototype;
  Socket.prototype.bind = function (...given) {
    if (this.type === "udp4") return bind.apply(this, given);
    process.nextTick(() => this.emit("error", Object.assign(new Error("bind"), { code: "EAFNOSUPPORT" })));
  };`;

const NO_DNS = `
  const dns = require("node:dns/promises");
  const { lookup } = dns;
  dns.lookup = async (host, options) => {
    if (host.endsWith(".invalid")) throw Object.assign(new Error("lookup"), { code: "EAI_AGAIN" });
    return lookup(host, options);
  };`;

function startOn(system: string, folder: string, ...argv: readonly string[]): CaucusProcess {
  writeFileSync(join(folder, "system.cjs"), system);
  return startProgram(process.execPath, ["-r", join(folder, "system.cjs"), CAUCUS_BIN, ...argv]);
}

test("on macOS, a new directory gets LMDB, and one of RocksDB opens", async (t) => {
  const folder = scratchFolder(t);
  await using fresh = startOn(MACOS, folder, ...(await singleNode(join(folder, "new"))).argv);
  await fresh.saw(/"storage":"lmdb"/);
  const { address, argv } = await singleNode(join(folder, "old"));
  for (const storage of ["rocksdb", "auto"]) {
    await using node = startOn(MACOS, folder, ...argv, `--storage=${storage}`);
    await node.saw(/"storage":"rocksdb"/);
    await eventually(
      "it is ready",
      async () => (await ask({ apiAddress: address }, "/readyz")).status === 200,
    );
  }
});

test("[::] serves clients of IPv4 under their usual address, also on a system without IPv6", async (t) => {
  const folder = scratchFolder(t);
  for (const system of ["", NO_IPV6]) {
    const { address } = await singleNode(folder);
    const port = address.split(":")[1];
    const argv = ["node", `--listen=[::]:${port}`, "--public-addr=127.0.0.1", "--insecure"];
    await using node = startOn(system, folder, ...argv, "--log-level=debug");
    await node.saw(system === "" ? /listening on/ : /listening on http:..0\.0\.0\.0:/);
    const traceparent = `00-${"1".repeat(32)}-${"1".repeat(16)}-01`;
    await (await fetch(`http://${address}/api/ca`, { headers: { traceparent } })).arrayBuffer();
    await node.saw(/"client":"127\.0\.0\.1"/);
  }
});

test("a node whose own name can't be resolved yet ends with a code after which systemd restarts it", async (t) => {
  const folder = scratchFolder(t);
  const { argv } = await singleNode(join(folder, "data"));
  await using node = startOn(NO_DNS, folder, ...argv, "--public-addr=db1.invalid", "--insecure");
  assert.equal((await node.ended).code, 3, node.printed());
  assert.match(node.printed(), /db1.invalid can't be resolved/);
});

test("nodes and commands find the secret in a folder, as a container mounts it", async (t) => {
  const folder = scratchFolder(t);
  writeFileSync(join(folder, "secret"), createSecret().reveal());
  const { address, argv } = await singleNode(join(folder, "data"));
  await using node = startOn("", folder, ...argv, `--secret-file=${folder}`);
  await node.saw(/listening on https/);
  const access = [`--endpoint=${address}`, `--secret-file=${folder}`, "--timeout-ms=30000"];
  const { code, err } = await runCommand(["kv", "put", "a", "b", ...access]);
  assert.equal(code, 0, err);
});
