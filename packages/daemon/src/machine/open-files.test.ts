import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { silentLogger } from "@caucus/base";
import { OpenFilesWatch, type OpenFilesWatchOptions } from "../open-files-watch.ts";
import { connectionShares, tableFilesLimit } from "./open-files.ts";

describe("N69: open files", () => {
  it("are left to clients by everything else, with a reserve", () => {
    assert.deepEqual(connectionShares(128, 40), { clients: 40, others: 16 });
    assert.deepEqual(connectionShares(20_000, 40), { clients: 16_888, others: 1_024 });
    // Storage has opened more files, which leaves fewer for clients.
    assert.deepEqual(connectionShares(128, 70), { clients: 10, others: 16 });
    assert.deepEqual(connectionShares(128, 128), { clients: 1, others: 16 });
  });

  it("bound the table files, as max_open_files does", () => {
    assert.deepEqual(tableFilesLimit(10, 128), { max: 10, by: "max_open_files" });
    assert.deepEqual(tableFilesLimit(undefined, 128).max, 48);
    assert.match(tableFilesLimit(10_000, 128).by, /open files, 128 \(ulimit -n/);
    assert.equal(tableFilesLimit().max, Number.POSITIVE_INFINITY);
  });

  it("that clients can't use are left to new connections, on both ports", async () => {
    const room = { open: 0, max: 1, evicted: 0, refused: 0 };
    const newcomers: number[] = [];
    const watch = new OpenFilesWatch({
      filesMax: 20_000,
      clientsMax: 1_024,
      node: undefined,
      logger: silentLogger,
      etcd: {
        connections: { counts: () => room, setMax: (_, max = 0) => void newcomers.push(max) },
      },
      http: {
        connections: {
          counts: () => ({ http: room, undecided: room, watching: room, health: room }),
          cut: () => assert.fail(),
          setMax: (limits) => void newcomers.push(limits.newcomers),
        },
      },
    });
    await watch.look();
    watch.stop();
    const [ofEtcd = 0, ofHttp = 0] = newcomers;
    assert.ok(ofEtcd > 7_000 && ofHttp > 7_000 && ofEtcd + ofHttp < 16_000, `${newcomers}`);
  });

  it("are taken from clients before there are none, and people are told", async () => {
    const told: unknown[] = [];
    const room = { open: 3, max: 9, evicted: 0, refused: 0 };
    const connections: OpenFilesWatchOptions["http"]["connections"] = {
      counts: () => ({ http: room, undecided: { ...room, open: 0 }, watching: room, health: room }),
      cut: (count) => void told.push(count > 0),
      setMax: ({ clients }) => void told.push(clients),
    };
    // This process has more than 8 files open.
    const options = { filesMax: 8, clientsMax: 9, node: undefined, logger: silentLogger };
    const watch = new OpenFilesWatch({ ...options, http: { connections } });
    await watch.look();
    watch.stop();
    assert.deepEqual(told, [1, true]);
    assert.match(watch.warnings().join(), /^this process can have 8 open files.*ulimit -n/);
  });
});
