/** The etcd that is installed, with an empty store, on ports of its own. */
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startEtcd } from "@caucus/base/testing";
import { connect } from "./client.ts";
import { Player } from "./rows.ts";

/** etcd looks for watches that are behind every 100 ms. */
const CATCH_UP_MS = 300;

export async function withLiveEtcd<T>(
  body: (player: Player, port: number) => Promise<T>,
): Promise<T> {
  await using temporary = await mkdtempDisposable(join(tmpdir(), "caucus-etcd-"));
  const directory = temporary.path;
  await using etcd = await startEtcd(directory, "http", ["--unsafe-no-fsync", "--bcrypt-cost=4"]);
  const client = connect("grpc", etcd.port);
  try {
    return await body(new Player(client, CATCH_UP_MS), etcd.port);
  } finally {
    client.close();
  }
}
