import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@caucus/base/testing";
import {
  checkPairs,
  count,
  fill,
  list,
  numbered,
  type Pair,
  pairIn,
} from "../etcd-client/checked-calls.ts";
import { message } from "../etcd-client/etcd-calls.ts";
import { Fields, revisionOf } from "../etcd-client/fields.ts";
import { KvClient } from "../etcd-client/kv-client.ts";
import { commandMs } from "../systems/timed-command.ts";

export const VALUE_BYTES = 2_000;
export const HALVES = ["/large/0/", "/large/1/"] as const;
const SAMPLES = 200;
const PAGE_KEYS = 500;
const CATCH_UP_TIMEOUT_MS = 3_600_000;

/** Keys whose values follow from their numbers, so that checking gigabytes needs no copy of them. */
export class LargeStore {
  readonly keys: number;
  #revisionAt: (at: number) => number = () => 0;
  readonly #randomBytes: number;

  /** Unless `isRandom`, two thirds of each value are zeros. */
  constructor(keys: number, isRandom = false) {
    this.#randomBytes = isRandom ? VALUE_BYTES : Math.round(VALUE_BYTES / 3);
    this.keys = keys;
  }

  async fill(port: number): Promise<void> {
    using client = new KvClient(port);
    this.#revisionAt = await fill(client, this.keys, (at) =>
      message(keyAt(at), valueAt(at, this.#randomBytes)),
    );
  }

  /** Reads all keys in pages of 500, as Kubernetes does. */
  async list(port: number): Promise<void> {
    using client = new KvClient(port);
    const page = new Fields();
    let [from, keys, revision] = ["/large/", 0, 0];
    do {
      page.read(
        await client.call("Range", message(from, "/large0", PAGE_KEYS, revision)),
        (field) => {
          if (field === 2 && ++keys % PAGE_KEYS === 0) from = `${pairIn(page, 2).key}\0`;
        },
      );
      revision ||= revisionOf(page);
    } while (page.number(3) === 1);
    assert.equal(keys, this.keys);
  }

  async check(port: number): Promise<void> {
    using client = new KvClient(port);
    for (let sample = 0; sample < SAMPLES; sample++) {
      const at = Math.round((sample * (this.keys - 1)) / (SAMPLES - 1));
      const [key, value] = [keyAt(at), valueAt(at, this.#randomBytes).toString("latin1")];
      checkPairs(await list(client, key, 0, true), [
        { key, value, revision: this.#revisionAt(at) },
      ]);
    }
    assert.equal(await count(client, "/large/", 0, true), this.keys);
  }
}

function keyAt(at: number): string {
  return numbered(HALVES[at % 2] as string, at);
}

function valueAt(at: number, randomBytes: number): Buffer {
  const random = createHash("shake128", { outputLength: randomBytes });
  return Buffer.concat([random.update(`${at}`).digest()], VALUE_BYTES);
}

/** Resolves when a member, which may not listen yet, serves the write from its own store. */
export async function caughtUp(port: number, write: Pair): Promise<void> {
  const look = async (): Promise<void> => {
    using client = new KvClient(port);
    checkPairs(await list(client, write.key, 0, true), [write]);
  };
  await eventually("a member catches up", look, CATCH_UP_TIMEOUT_MS);
}

/** Returns the ms that saving took. The file lasts until `use` is done. */
export async function backUp(port: number, use?: (file: string) => Promise<void>): Promise<number> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "caucus-backup-"));
  const file = join(folder.path, "backup");
  const ms = await commandMs("etcdctl", `--endpoints=127.0.0.1:${port}`, "snapshot", "save", file);
  await use?.(file);
  return ms;
}
