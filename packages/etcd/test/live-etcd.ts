/** The etcd that is installed, with an empty store, on ports of its own. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePorts } from "@caucus/base/testing";
import { connect } from "./client.ts";
import { Player } from "./rows.ts";

/** etcd looks for watches that are behind every 100 ms. */
const CATCH_UP_MS = 300;

export async function withLiveEtcd<T>(
  body: (player: Player, port: number) => Promise<T>,
): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), "caucus-etcd-"));
  const [port = 0, peerPort] = await freePorts(2);
  const [url, peer] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${peerPort}`];
  const options = [
    ...[
      "--data-dir",
      directory,
      "--unsafe-no-fsync",
      "--bcrypt-cost=4",
      "--initial-cluster",
      `default=${peer}`,
    ],
    ...["--listen-client-urls", url, "--advertise-client-urls", url],
    ...["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
  ];
  const child = spawn("etcd", options, { stdio: "ignore" });
  const exited = once(child, "exit");
  const client = connect("grpc", port);
  try {
    await eventually("etcd serves", async () => (await fetch(`${url}/health`)).ok);
    return await body(new Player(client, CATCH_UP_MS), port);
  } finally {
    client.close();
    child.kill("SIGKILL");
    await exited;
    await rm(directory, { recursive: true, force: true });
  }
}
