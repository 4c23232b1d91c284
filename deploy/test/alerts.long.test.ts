/** Brings real nodes into the state of each alert. Each check also says that no other alert fires. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { appendFile, rm, statfs, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import {
  AgentProcess,
  ask,
  FAULTY_MACHINES,
  metric,
  type NodeProcess,
  type ProcessCluster,
  type ProcessClusterOptions,
  RegistryCluster,
  readConsistent,
  runCommand,
  SmallDisk,
  setFaults,
  whyNoDisks,
  withCluster,
  write,
} from "@caucus/cli/testing";
import {
  needs,
  needsRoot,
  start,
  temporaryFolder,
  turnReadOnlyBetweenSyncs,
} from "@caucus/e2e/testing";
import { authorityBundle, createSecret } from "@caucus/security";
import { certificateFor, requestHttps } from "@caucus/security/testing";
import { openStorage } from "@caucus/storage";
import { withEtcdApi } from "./etcd-cluster.ts";
import { Recording, scrape } from "./recording.ts";

const PROMTOOL = needs("promtool");
const DAY_MS = 86_400_000;

function withRecording(
  options: ProcessClusterOptions,
  body: (recording: Recording, cluster: ProcessCluster) => Promise<void>,
): Promise<void> {
  return withCluster(options, async (cluster) => {
    await registriesCatchUp(cluster.nodes);
    await body(new Recording(cluster.nodes), cluster);
  });
}

async function shows(node: NodeProcess, sample: RegExp): Promise<void> {
  await eventually(`${sample} on node ${node.label}`, async () => sample.test(await scrape(node)));
}

/** A registry lags for a moment after a start or an election. A recording would count that as minutes. */
async function registriesCatchUp(nodes: readonly NodeProcess[]): Promise<void> {
  for (const node of nodes) await shows(node, /^caucus_registry_cut_off 0/m);
}

async function restartWith(node: NodeProcess, flags: readonly string[]): Promise<void> {
  await node.kill("SIGTERM");
  node.flags = [...node.flags, ...flags];
  await node.start();
  await registriesCatchUp([node]);
}

test("nothing fires for writes, checks of a load balancer and a rolling restart", PROMTOOL, () =>
  withRecording({ secret: createSecret() }, async (recording, cluster) => {
    await recording.pass(15, async () => {
      await write(cluster.node(1), "key", "value");
      for (const node of cluster.nodes) await ask(node, "/leader");
    });
    await recording.fires();
    for (const node of cluster.nodes) {
      await node.kill("SIGTERM");
      await recording.pass(2);
      await recording.fires();
      await node.start();
      await cluster.ready();
    }
  }),
);

test("one node dies, then two, then all, and they return", PROMTOOL, () =>
  withRecording({}, async (recording, cluster) => {
    await (await cluster.leader()).kill();
    const next = await cluster.leader();
    await shows(next, /peer_silence_seconds\S+ ([6-9]|\d\d)/);
    await recording.pass(4);
    await recording.fires("CaucusNodeDown", "CaucusMemberAway");

    await next.kill();
    const last = cluster.running[0] as NodeProcess;
    await shows(last, /^caucus_raft_has_leader 0/m);
    await recording.pass(2);
    await recording.fires("CaucusNodeDown", "CaucusNoLeader");
    await recording.pass(12, () => ask(last, "/api/kv/key?timeout_ms=1"));
    await recording.fires(
      "CaucusNodeDown",
      "CaucusNoLeader",
      "CaucusNotReady",
      "CaucusRequestsFailing",
    );

    await last.kill();
    await recording.pass(6);
    await recording.fires("CaucusNodeDown", "CaucusNoLeader");

    await Promise.all(cluster.nodes.map((node) => node.start()));
    await cluster.ready();
    await recording.pass(1);
    await recording.fires();
  }),
);

test(
  "failures count through etcd's API and Consul's, but not a client's invalid session",
  PROMTOOL,
  () =>
    withEtcdApi({}, async (cluster, [etcd]) => {
      const node = cluster.node(1);
      const statusOf = async (url: string, init: RequestInit = {}) =>
        (await fetch(`http://${url}`, init)).status;
      await registriesCatchUp(cluster.nodes);
      const refusals = new Recording(cluster.nodes);
      await refusals.pass(12, async () =>
        assert.equal(
          await statusOf(`${node.apiAddress}/v1/kv/a?acquire=x`, { method: "PUT" }),
          500,
        ),
      );
      await refusals.fires();
      await Promise.all(cluster.nodes.slice(1).map((other) => other.kill()));
      await shows(node, /^caucus_raft_has_leader 0/m);
      for (const fail of [
        () => statusOf(`${node.apiAddress}/v1/kv/a?consistent`),
        () => statusOf(`${etcd}/v3/kv/put`, { method: "POST", body: '{"key":"YQ=="}' }),
      ]) {
        const recording = new Recording([node]);
        await recording.pass(13, fail);
        await recording.fires("CaucusNoLeader", "CaucusNotReady", "CaucusRequestsFailing");
      }
    }),
);

test("a client of etcd's API is turned away", PROMTOOL, () =>
  withEtcdApi({ flags: ["--connections-max=8"] }, async (cluster, [etcd]) => {
    const init = { method: "POST", body: '{"create_request":{"key":"YQ=="}}' };
    const watches: Response[] = [];
    while (watches.length <= 8) watches.push(await fetch(`http://${etcd}/v3/watch`, init));
    for (const { body } of watches) await body?.cancel();
    const recording = new Recording(cluster.nodes);
    await recording.pass(1);
    await recording.fires("CaucusConnectionsRefused");
  }),
);

test("Prometheus has no targets", PROMTOOL, async () => {
  const recording = new Recording([]);
  await recording.pass(6);
  await recording.fires("CaucusNoTargets");
});

test("the leader stalls again and again", PROMTOOL, () =>
  withRecording({}, async (recording, cluster) => {
    await recording.pass(8, async () => {
      const leader = await cluster.leader();
      leader.signal("SIGSTOP");
      await cluster.leader(cluster.nodes.filter((node) => node !== leader));
      leader.signal("SIGCONT");
      await cluster.leader();
      await registriesCatchUp(cluster.nodes);
    });
    await recording.fires("CaucusLeaderUnstable");
    await recording.pass(15);
    await recording.fires();
  }),
);

test("a single client is turned away, before the first scrape", PROMTOOL, () =>
  withRecording({ size: 1, flags: ["--connections-max=8"] }, async (recording, cluster) => {
    const watches: Response[] = [];
    const url = `http://${cluster.node(1).apiAddress}/api/watch`;
    while (watches.length <= 8) watches.push(await fetch(url));
    assert.match(`${await watches.pop()?.text()}`, /event: unavailable\n.*connections/s);
    for (const { body } of watches) await body?.cancel();
    await recording.pass(1);
    await recording.fires("CaucusConnectionsRefused");
  }),
);

test("a clock is a minute behind or ahead, and is set right", PROMTOOL, () =>
  withRecording(FAULTY_MACHINES, async (recording, cluster) => {
    const node = cluster.node(3);
    for (const clockOffsetMs of [-60_000, 0, 60_000, 0]) {
      await setFaults(node, { clockOffsetMs });
      await shows(
        node,
        clockOffsetMs === 0 ? /clock_error_seconds 0\n/ : /clock_error_seconds -?\d\d/,
      );
      await recording.pass(6);
      await (clockOffsetMs === 0 ? recording.fires() : recording.fires("CaucusClockWrong"));
    }
  }),
);

test("a standby falls behind, and catches up", PROMTOOL, () =>
  withRecording({ size: 1 }, async (recording, cluster) => {
    const leader = cluster.node(1);
    const standby = await cluster.add({
      label: 2,
      flags: ["--join", leader.rpcAddress, "--standby"],
    });
    await standby.start();
    await shows(leader, /standby_lag_seconds\S+ 0/);
    await standby.kill();
    await shows(leader, /standby_lag_seconds\S+ [1-9]\d/);
    const ofLeader = new Recording([leader]);
    await ofLeader.pass(4);
    await ofLeader.fires("CaucusMemberAway", "CaucusStandbyLags");
    await standby.start();
    await shows(leader, /standby_lag_seconds\S+ 0/);
    await recording.pass(3);
    await recording.fires();
  }),
);

test("a certificate has 13 days left", PROMTOOL, async () => {
  await using folder = await temporaryFolder();
  const secret = createSecret();
  const pair = await certificateFor(secret, "127.0.0.1", { nowMs: Date.now() - 77 * DAY_MS });
  await withRecording({ size: 1, secret }, async (recording, cluster) => {
    const parts = ["cert", "key"] as const;
    for (const part of parts) await writeFile(join(folder.path, part), pair[part]);
    await restartWith(
      cluster.node(1),
      parts.map((part) => `--tls-${part}-file=${join(folder.path, part)}`),
    );
    await recording.pass(1);
    await recording.fires("CaucusCertificateExpires");
  });
});

test("a client's certificate has 13 days left, and is renewed", PROMTOOL, () => {
  const secret = createSecret();
  return withRecording({ size: 1, secret }, async (recording, cluster) => {
    const node = cluster.node(1);
    const callWith = async (ageMs: number): Promise<void> => {
      const own = await certificateFor(secret, "app", { nowMs: Date.now() - ageMs });
      const ca = await authorityBundle([secret]);
      await requestHttps(`https://${node.apiAddress}/api/auth/whoami`, { ...own, ca });
    };
    await callWith(77 * DAY_MS);
    await recording.pass(6);
    await recording.fires("CaucusCredentialExpires");
    await callWith(0);
    await shows(node, /^caucus_auth_credentials_expiring 0/m);
    await recording.pass(1);
    await recording.fires();
  });
});

test("a value is changed on the disk of one of two nodes", PROMTOOL, () =>
  withRecording({ size: 2 }, async (recording, cluster) => {
    const node = cluster.node(2);
    await write(node, "key", "original");
    await Promise.all(cluster.nodes.map((one) => one.kill("SIGTERM")));
    const storage = await openStorage({ directory: node.dataDirectory, label: node.label });
    const rows = storage.stateStore.scan({ from: new Uint8Array(0), to: undefined, limit: 1_000 });
    for (const { key, value } of rows) {
      const text = Buffer.from(value).toString("latin1").replace("original", "0riginal");
      storage.stateStore.write([{ key, value: Buffer.from(text, "latin1") }]);
    }
    await storage.close();
    await Promise.all(cluster.nodes.map((one) => one.start()));
    assert.equal((await readConsistent(node, "key")).value, "0riginal");
    await shows(node, /^caucus_kv_differs 1\n/m);
    await recording.pass(1);
    await recording.fires("CaucusDataDiffers");
  }),
);

test("a disk is slow, recovers, and hangs", needsRoot("promtool", "strace"), () =>
  withRecording({ size: 1 }, async (recording, cluster) => {
    const node = cluster.node(1);
    const delaySyncs = async (delay: string): Promise<AsyncDisposable> => {
      const strace = start(
        "strace",
        "-fp",
        String(node.pid),
        "--trace=fsync,fdatasync",
        `--inject=fsync,fdatasync:delay_enter=${delay}`,
      );
      await eventually("strace", () => strace.printed().includes("attached"));
      return strace;
    };
    {
      await using _slow = await delaySyncs("300ms");
      await recording.pass(12, () => write(node, "key", "value"));
    }
    await recording.fires("CaucusDiskSlow");
    await recording.pass(7, () => write(node, "key", "value"));
    await recording.fires();
    await using _hanging = await delaySyncs("100s");
    await ask(node, "/api/write?timeout_ms=4000", { json: { key: "key", value: "value" } });
    await recording.pass(11);
    await recording.fires("CaucusDiskSlow", "CaucusNotReady");
  }),
);

test("a disk runs low, fills up, gets room, and turns read-only", {
  skip: PROMTOOL.skip || whyNoDisks("ext4"),
}, async (t) => {
  const disk = new SmallDisk(128);
  t.after(() => disk.remove());
  const filler = join(disk.path, "filler");
  await withRecording({ size: 0 }, async (recording, cluster) => {
    const node = await cluster.add({ label: 1, dataDirectory: disk.path, flags: ["--bootstrap"] });
    // A flush moves the free room, so one filling may not be enough. The room is measured before
    // the state is asked for, so that it never includes the reserve that a full node gives up.
    const fillUntil = (state: string, freeMebibytes: number) =>
      eventually(`a ${state} disk`, async () => {
        const { bavail, bsize } = await statfs(disk.path);
        if ((await metric(node, `caucus_disk_state{state="${state}"}`)) === 1) return true;
        const surplus = bavail * bsize - freeMebibytes * 2 ** 20;
        if (surplus > 0) await appendFile(filler, Buffer.alloc(surplus));
        return false;
      });
    const firesIn = async (state: string, ...alerts: string[]): Promise<void> => {
      await shows(node, new RegExp(`disk_state{state="${state}"} 1`));
      await recording.pass(6);
      await recording.fires(...alerts);
    };
    await node.start();
    await cluster.ready();
    await shows(node, /^caucus_disk_reserve_bytes 16[78]\d{5}/m);
    await fillUntil("low", 24);
    await firesIn("low", "CaucusDiskLow");
    // A node whose disk is low flushes, which writes 5 MiB. With less, it could become unwritable.
    await fillUntil("full", 7);
    await shows(node, /^caucus_disk_refusing_writes 1/m);
    await firesIn("full", "CaucusDiskFull", "CaucusWritesRefused");
    await rm(filler);
    await shows(node, /^caucus_disk_refusing_writes 0/m);
    await firesIn("ok");
    await turnReadOnlyBetweenSyncs(disk, node);
    await assert.rejects(write(node, "key", "value"));
    await firesIn("unwritable", "CaucusDiskFull", "CaucusNoLeader");
  });
});

test("no backup was ever made, until somebody downloads one", PROMTOOL, () =>
  withRecording({ size: 1 }, async (recording, cluster) => {
    await recording.pass(61);
    await recording.fires("CaucusBackupOld");
    await ask(cluster.node(1), "/api/backup");
    await shows(cluster.node(1), /last_download_timestamp_seconds [1-9]/);
    await recording.pass(1);
    await recording.fires();
  }),
);

test("scheduled backups fail from the start, then work, then fail for long", PROMTOOL, async () => {
  await using folder = await temporaryFolder();
  const obstacle = join(folder.path, "backups");
  await writeFile(obstacle, "");
  const flags = [`--backup-dir=${obstacle}/daily`, "--backup-every-ms=1000"];
  await withRecording({ size: 1 }, async (recording, cluster) => {
    const node = cluster.node(1);
    await restartWith(node, flags);
    await shows(node, /^caucus_backup_failing 1\n/m);
    await recording.pass(16);
    await recording.fires("CaucusBackupFailing");

    await rm(obstacle);
    await shows(node, /^caucus_backup_failing 0\n/m);
    await recording.pass(61);
    await recording.fires();

    await eventually("a file in place of the folder", async () => {
      await rm(obstacle, { recursive: true });
      await writeFile(obstacle, "");
    });
    await eventually("two missed backups", async () => {
      await recording.pass(61);
      await recording.fires("CaucusBackupFailing", "CaucusBackupOld");
    });
  });
});

test("an agent finds no member, and then most agents fall silent", PROMTOOL, async () => {
  await using cluster = await RegistryCluster.start();
  const member = cluster.members.node(1);
  const [own, nobody] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const lost = new AgentProcess("lost", own ?? "", [`--seed=${nobody}`]);
  cluster.agents.push(lost);
  await lost.start();
  const both = new Recording([member, { label: 0, apiAddress: lost.apiAddress }]);
  await both.pass(6);
  await both.fires("CaucusRegistryCutOff");

  const agents = await Promise.all(["a", "b", "c"].map((name) => cluster.addAgent(name)));
  await eventually(
    "the agents",
    async () => (await metric(member, 'caucus_registry_nodes{state="up"}')) === 4,
  );
  await Promise.all(agents.map((agent) => agent.kill()));
  await shows(member, /^caucus_registry_braking 1/m);
  const recording = new Recording([member]);
  await recording.pass(2);
  await recording.fires("CaucusRegistryBraking");
});

test("more targets are silent than a node has places for", PROMTOOL, async (t) => {
  const silent = createServer((socket) => socket.on("error", () => {}).resume());
  await once(silent.listen(0, "127.0.0.1"), "listening");
  t.after(() => silent.close());
  const HTTP = `http://127.0.0.1:${Object(silent.address()).port}/`;
  await withRecording({ size: 1 }, async (recording, cluster) => {
    const node = cluster.node(1);
    const Checks = Array.from({ length: 16 }, () => ({ HTTP, Interval: "1s", Timeout: "9s" }));
    for (let at = 0; at < 40; at++) {
      const request = { method: "PUT", body: JSON.stringify({ Name: `s${at}`, Checks }) };
      const url = `http://${node.apiAddress}/v1/agent/service/register`;
      await eventually("it is registered", async () => (await fetch(url, request)).ok);
    }
    await shows(node, /^caucus_registry_checks_overdue [1-9]\d\d/m);
    await recording.pass(6);
    await recording.fires("CaucusChecksOverdue");
  });
});

test("N241: a table is nearly full", PROMTOOL, () =>
  withRecording({ size: 1 }, async (recording, cluster) => {
    const node = cluster.node(1);
    const open = async (): Promise<void> => {
      for (let at = 0; at < 81; at++) await ask(node, "/api/sessions", { json: {} });
    };
    await Promise.all(Array.from({ length: 100 }, open));
    const said = /the table sessions is over 80% full/;
    await eventually("the log", () => said.test(node.output));
    // The dashboard calls no cluster healthy whose reports have a warning.
    assert.match(JSON.stringify((await ask(node, "/api/cluster/reports")).body), said);
    const { code, out } = await runCommand(["doctor", `--endpoint=${node.apiAddress}`]);
    assert.deepEqual([code, out.match(/the table .*/g)], [15, ["the table sessions is 81% full"]]);
    await recording.pass(6);
    await recording.fires("CaucusTableNearlyFull");
  }),
);
