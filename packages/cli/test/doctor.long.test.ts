/** The faults that need nodes of their own, or other programs. */
import assert from "node:assert/strict";
import { cpSync, statfsSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { eventually, needs } from "@caucus/base/testing";
import { createSecret } from "@caucus/security";
import { certificateFor, JwtIssuer } from "@caucus/security/testing";
import { CAUCUS_BIN, startProgram } from "../testing/caucus-process.ts";
import { FAULTY_MACHINES, type NodeProcess, setFaults, withCluster } from "../testing/index.ts";
import { finds, traced } from "./doctor.ts";

test("doctor finds a wrong clock, a dead member, a lost majority and the file of another member", () =>
  withCluster(FAULTY_MACHINES, async (cluster) => {
    const [first, second, third] = cluster.nodes as [NodeProcess, NodeProcess, NodeProcess];
    const at = ["--endpoint", first.apiAddress];
    await setFaults(second, { clockOffsetMs: -3_000 });
    await finds(at, /warning clock 2: its clock is 3 s behind/, /ok clock 1/, /ok restart 3: safe/);
    await third.kill();
    await finds(
      at,
      /problem health 3/,
      /ok quorum: 2 of 3/,
      /warning restart 1: the cluster would be down/,
    );
    await second.kill();
    await finds(at, /problem quorum/);
    const { headers, lineOf } = traced();
    await fetch(`http://${first.apiAddress}/api/kv/a?timeout_ms=700`, { headers });
    const read = await lineOf(first);
    assert.ok(
      read.msg === "slow request" && read.quorumMs > read.totalMs / 2,
      JSON.stringify(read),
    );
    cpSync(join(second.dataDirectory, "fence"), join(third.dataDirectory, "fence"));
    await finds(["--data-dir", third.dataDirectory], /problem restart: .*belongs to member/);
  }));

test("doctor finds an expiring certificate, failing backups, a second cluster and data in memory", () => {
  const secret = createSecret();
  return withCluster({ size: 1, secret }, async (cluster) => {
    const { cert, key } = await certificateFor(secret, "127.0.0.1", {
      nowMs: Date.now() - 89 * 86_400_000,
    });
    const pem = join(dirname(cluster.secretFile), "pem");
    writeFileSync(pem, cert + key, { mode: 0o600 });
    const other = await cluster.add({
      label: 2,
      flags: [
        "--bootstrap",
        "--storage",
        "memory",
        ...["--tls-cert-file", pem, "--tls-key-file", pem],
        ...["--backup-dir", join(pem, "backups")],
      ],
    });
    await other.start();
    await finds(
      [
        "--endpoint",
        `${other.apiAddress},${cluster.node(1).apiAddress}`,
        "--secret-file",
        cluster.secretFile,
      ],
      /problem certificates 2: the server certificate expires in 24 hours/,
      /problem backup: scheduled backups fail/,
      /problem identity: node 1 at \S+ belongs to cluster/,
      /warning restart 2: it would lose its data/,
    );
  });
});

test("doctor finds members whose settings for JWTs differ, and leaves a new one-day certificate alone", () => {
  const secret = createSecret();
  return withCluster({ size: 3, secret }, async (cluster) => {
    const at = ["--endpoint", cluster.node(1).apiAddress, "--secret-file", cluster.secretFile];
    await finds(at, /ok settings: 3 members have the same/);
    const [keys = "", pem = ""] = ["keys", "pem"].map((name) =>
      join(dirname(cluster.secretFile), name),
    );
    writeFileSync(keys, JwtIssuer.keySet(new JwtIssuer()));
    const { cert, key } = await certificateFor(secret, "127.0.0.1", { lifetimeMs: 86_400_000 });
    writeFileSync(pem, cert + key, { mode: 0o600 });
    for (const [label, ...flags] of [
      ["2", "--jwt-audience=a", "--jwt-roles-as-words"],
      ["3", "--jwt-audience=b", `--tls-cert-file=${pem}`, `--tls-key-file=${pem}`],
    ]) {
      const node = cluster.node(Number(label));
      await node.kill("SIGTERM");
      node.flags = [...node.flags, `--jwt-keys-file=${keys}`, "--jwt-issuer=i", ...flags];
      await node.start();
    }
    await finds(
      at,
      /warning settings: the content of --jwt-keys-file differs between node 1 and nodes 2, 3/,
      /warning settings: --jwt-audience differs between node 2 and node 3/,
      /warning settings: --jwt-roles-as-words differs/,
      /^(?![\s\S]*(--jwt-issuer|--secret-file))/,
      /ok certificates 3: the server certificate expires in 24 hours/,
    );
  });
});

test("doctor finds a full disk, and a low limit on open files", () =>
  withCluster({ size: 1 }, async (cluster) => {
    const node = cluster.node(1);
    await node.kill("SIGTERM");
    const { bavail, bsize } = statfsSync(node.dataDirectory);
    await using _ = startProgram("sh", [
      ...["-c", 'ulimit -n 512 && exec "$0" "$@"', process.execPath, CAUCUS_BIN, "node"],
      ...[
        "--id",
        "1",
        "--data-dir",
        node.dataDirectory,
        "--disk-reserve-bytes",
        `${bavail * bsize}`,
      ],
      ...["--api-addr", node.apiAddress, "--rpc-addr", node.rpcAddress, "--exit-with-parent"],
    ]);
    await finds(
      ["--endpoint", node.apiAddress],
      /problem disk-space 1: the disk is full/,
      /warning open-files 1: .*may have 512/,
    );
  }));

const { skip } = needs("strace");

test("a slow disk shows in doctor, and in slow requests as disk or as quorum", { skip }, () =>
  withCluster(
    { size: 2, flags: ["--slow-request-ms", "200", "--election-timeout-ms", "3000"] },
    async (cluster) => {
      const leader = await cluster.leader();
      const delay = [
        "-f",
        "-o",
        "/dev/null",
        "-e",
        "trace=fdatasync",
        "-e",
        "inject=fdatasync:delay_exit=600000",
      ];
      for (const slow of cluster.nodes) {
        await using strace = startProgram("strace", [...delay, "-p", `${slow.pid}`]);
        await eventually("strace", () => strace.printed().includes("attached"));
        // The second write runs out of time, and still says where it was stuck.
        for (const [timeoutMs, status] of [
          [5_000, 200],
          [400, 504],
        ]) {
          const { headers, lineOf } = traced();
          const answer = await fetch(
            `http://${leader.apiAddress}/api/kv/a?timeout_ms=${timeoutMs}`,
            { method: "PUT", headers },
          );
          assert.equal(answer.status, status);
          const line = await lineOf(leader);
          assert.ok(
            line[slow === leader ? "diskMs" : "quorumMs"] > line.totalMs / 2,
            JSON.stringify(line),
          );
        }
        // A new leader has writes of its own, so more than these two may have been slow.
        await finds(
          ["--endpoint", leader.apiAddress],
          new RegExp(`warning fsync ${slow.label}: [2-9] of`),
        );
      }
      await using probe = startProgram("strace", [
        ...delay,
        process.execPath,
        CAUCUS_BIN,
        "doctor",
        "--data-dir",
        leader.dataDirectory,
      ]);
      await probe.saw(/warning +fsync +an fsync takes/);
    },
  ),
);
