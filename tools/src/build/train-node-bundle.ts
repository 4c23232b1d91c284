/**
 * A step of the build. V8 compiles a function at its first call, so a member serves the common requests of each API
 * here, and its compiled code is kept (docs/design/toolchain.md).
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { connect } from "node:http2";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const COMPILER = join(import.meta.dirname, "compile-node-bundle.ts");
const TIMEOUT_MS = 30_000;
const NODE_FLAGS: readonly string[] = [
  "--id=1",
  "--bootstrap",
  "--gossip-look-ms=0",
  "--data-dir=data",
  "--disk-reserve-bytes=8388608",
  "--log-level=error",
  "--exit-with-parent",
];

const HTTP_REQUESTS: readonly (readonly [method: string, path: string, body?: string])[] = [
  ["PUT", "/api/kv/k/a", "1"],
  ["GET", "/api/kv/k/a"],
  ["GET", "/api/kv?prefix=k/"],
  ["PUT", "/v1/kv/k/b", "1"],
  ["GET", "/v1/kv/k/b"],
  ["GET", "/v1/kv/k/?recurse"],
];
/** A short field of bytes in protobuf. */
const field = (number: number, text: string): string =>
  String.fromCharCode((number << 3) | 2, text.length) + text;
const PUT = field(1, "k/c") + field(2, "1");
const LIST = field(1, "k/") + field(2, "k0");
const ETCD_CALLS: readonly (readonly [method: string, message: string])[] = [
  ["Watch/Watch", field(1, LIST)],
  ["KV/Put", PUT],
  ["KV/Range", field(1, "k/c")],
  ["KV/Range", LIST],
  ["KV/Txn", field(2, field(2, PUT))],
  ["KV/Range", LIST],
  ["KV/DeleteRange", field(1, "k/c")],
];

await train().catch((error: Error) => {
  console.warn(`the cached code of a node lacks that of requests: ${error.message}`);
  execFileSync(process.execPath, [COMPILER, "node", "--help"]);
});

async function train(): Promise<void> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "caucus-training-"));
  const [http, etcd] = await Promise.all([freeAddress(), freeAddress()]);
  const flags = [...NODE_FLAGS, `--listen=${http}`, `--etcd-addr=${etcd}`];
  const node = spawn(process.execPath, [COMPILER, "node", ...flags], {
    cwd: folder.path,
    // The user's variables and profiles could point it at a real cluster.
    env: { HOME: folder.path },
    stdio: ["pipe", "ignore", "inherit", "ipc"],
    timeout: TIMEOUT_MS,
    killSignal: "SIGKILL",
  });
  const ending = new AbortController();
  const ended = once(node, "exit").finally(() => ending.abort(new Error("the node has ended")));
  try {
    // Until the node says that it listens, another program may have taken its ports.
    await once(node, "message", { signal: ending.signal });
    await askHttp(http, ending.signal);
    await callEtcd(etcd, ending.signal);
  } finally {
    node.stdin?.destroy();
    await ended;
  }
  if (node.exitCode !== 0) throw new Error("the node has not stopped cleanly");
}

async function askHttp(address: string, signal: AbortSignal): Promise<void> {
  while (!(await fetch(`http://${address}/readyz`, { signal }).catch(() => undefined))?.ok) {
    signal.throwIfAborted();
    await sleep(20);
  }
  for (const [method, path, body = null] of HTTP_REQUESTS) {
    const response = await fetch(`http://${address}${path}`, { method, body, signal });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path} has failed: ${text}`);
  }
}

async function callEtcd(address: string, signal: AbortSignal): Promise<void> {
  const session = connect(`http://${address}`).on("error", () => {});
  const calls = new AbortController();
  try {
    for (const [method, message] of ETCD_CALLS) {
      const head = { ":method": "POST", "content-type": "application/grpc", te: "trailers" };
      const call = session.request(
        { ...head, ":path": `/etcdserverpb.${method}` },
        { signal: calls.signal },
      );
      call.on("error", () => {}).end(`\0\0\0\0${String.fromCharCode(message.length)}${message}`);
      // A call that fails has no message.
      await once(call, "data", { signal });
    }
  } finally {
    calls.abort();
    session.close();
  }
}

async function freeAddress(): Promise<string> {
  await using server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}
