import assert from "node:assert/strict";
import { isAbsolute } from "node:path";
import { test } from "node:test";
import { numberOption } from "@caucus/base";
import { optionName, parseOptions } from "@caucus/cli-base";
import { DNS_OPTIONS } from "@caucus/dns/defaults";
import { ETCD_OPTIONS } from "@caucus/etcd/defaults";
import { HTTP_OPTIONS } from "@caucus/http/defaults";
import {
  AUTOPILOT_OPTIONS,
  GOSSIP_OPTIONS,
  NODE_OPTIONS,
  RAFT_DRIVER_OPTIONS,
  RAFT_OPTIONS,
} from "@caucus/node/defaults";
import { AUDIT_OPTIONS, JWT_OPTIONS } from "@caucus/security/defaults";
import { resolveMemberSettings } from "./member-settings.ts";
import { checkNodeOptions, NODE_SCHEMA } from "./node-schema.ts";
import { asksForRegistry } from "./registry-schema.ts";
import type { MemberSettings } from "./settings.ts";

function settingsOf(argv: readonly string[]): MemberSettings {
  const parsed = parseOptions(NODE_SCHEMA, ["--id", "3", ...argv]);
  assert.ok(parsed.kind === "values");
  checkNodeOptions(parsed.values);
  return resolveMemberSettings(parsed.values, 3, "1.2.3");
}

test("keeps data below ./caucus-data unless told otherwise", () => {
  const { dataDirectory = "" } = settingsOf([]).node;
  assert.ok(isAbsolute(dataDirectory));
  assert.match(dataDirectory, /caucus-data\/node-3$/);
  assert.equal(settingsOf(["--data-dir", "/x/y"]).node.dataDirectory, "/x/y");
});

test("passes addresses, timing and compaction on", () => {
  const settings = settingsOf([
    ...["--rpc-addr", "127.0.0.1:7", "--join", "127.0.0.1:8"],
    ...["--election-timeout-ms", "900", "--heartbeat-ms=90", "--compaction-entries", "50"],
  ]);
  assert.equal(settings.node.label, 3);
  assert.equal(settings.addresses.api, "127.0.0.1:8080");
  assert.equal(settings.addresses.rpc, "127.0.0.1:7");
  assert.deepEqual(settings.node.join, ["127.0.0.1:8"]);
  assert.equal(settings.node.raft?.electionTimeoutMs, 900);
  assert.equal(settings.node.raft?.heartbeatIntervalMs, 90);
  assert.equal(settings.node.raftDriver?.compactionEntries, 50);
  assert.equal(settings.node.version, "1.2.3");
});

test("each number with a doc in a package's table is a flag, whose value is in its settings", () => {
  const on = [
    ...["--dns-addr=a:1", "--etcd-addr=a:2", "--audit-file=a"],
    ...["--jwt-keys-file=k", "--jwt-issuer=i", "--jwt-audience=a"],
  ];
  const tables: [object, string, (settings: MemberSettings) => unknown][] = [
    [NODE_OPTIONS, "", ({ node }) => node],
    [AUTOPILOT_OPTIONS, "", ({ node }) => node.autopilot],
    [RAFT_OPTIONS, "", ({ node }) => node.raft],
    [RAFT_DRIVER_OPTIONS, "", ({ node }) => node.raftDriver],
    [GOSSIP_OPTIONS, "", ({ gossip }) => gossip],
    [HTTP_OPTIONS, "", ({ http }) => http],
    [ETCD_OPTIONS, "etcd-", ({ etcd }) => etcd],
    [DNS_OPTIONS, "dns-", ({ dns }) => dns],
    [JWT_OPTIONS, "", ({ jwt }) => jwt],
    [AUDIT_OPTIONS, "", ({ audit }) => audit],
  ];
  for (const [table, prefix, partOf] of tables) {
    const flags = Object.entries(table).filter(([, option]) => numberOption(option).doc);
    assert.ok(flags.length > 0, Object.keys(table).join());
    for (const [name, option] of flags) {
      const value = option.default + (option.default === option.max ? -1 : 1);
      const flag = `--${prefix}${optionName(name)}=${value}`;
      assert.equal(Object(partOf(settingsOf([...on, flag])))[name], value, flag);
    }
  }
});

test("refuses options that contradict each other", () => {
  assert.throws(() => settingsOf(["--bootstrap", "--join", "a:1"]), {
    code: "invalid_argument",
    message: /--bootstrap .* --join .*; use only one of them/,
  });
  assert.throws(() => settingsOf(["--bootstrap", "--bootstrap-expect", "3"]), {
    code: "invalid_argument",
    message: /--bootstrap-expect can't be used with --bootstrap; /,
  });
  assert.throws(() => settingsOf(["--heartbeat-ms", "201"]), {
    code: "invalid_argument",
    message:
      /--heartbeat-ms must be at most a third of --election-timeout-ms, which is 600, not 201/,
  });
});

test("S2-28: bootstraps when it has an address for each and nobody to talk to, unless told not to", () => {
  const first = ["--rpc-addr", "127.0.0.1:21001", "--api-addr=127.0.0.1:3001"];
  const gossip = ["--gossip-addr", "127.0.0.1:20001"];
  assert.equal(settingsOf([...first, ...gossip]).node.bootstrap, true);
  assert.equal(settingsOf([...first, ...gossip, "--bootstrap=false"]).node.bootstrap, false);
  for (const more of [
    ["--seed-gossip-addrs", "127.0.0.1:20002"],
    ["--join", "127.0.0.1:21002"],
    ["--bootstrap-expect", "3"],
  ]) {
    assert.equal(settingsOf([...first, ...gossip, ...more]).node.bootstrap, false, more.join(" "));
  }
  assert.equal(settingsOf(first).node.bootstrap, false);
  assert.equal(settingsOf(gossip).node.bootstrap, false);
  assert.equal(settingsOf(["--bootstrap"]).node.bootstrap, true);
});

test("looks for gossip where it was told to, else at --join when one port serves everything", () => {
  const join = ["--join", "a:1,b:2"];
  assert.deepEqual(settingsOf(join).gossip.seeds, ["a:1", "b:2"]);
  assert.deepEqual(settingsOf([...join, "--seed", "c:3"]).gossip.seeds, ["c:3"]);
  assert.deepEqual(settingsOf([...join, "--seeds=c:3", "--seed", "d:4"]).gossip.seeds, [
    "c:3",
    "d:4",
  ]);
  for (const apart of [
    ["--rpc-addr", "127.0.0.1:7"],
    ["--gossip-addr", "127.0.0.1:7"],
  ]) {
    assert.deepEqual(settingsOf([...join, ...apart]).gossip.seeds, []);
  }
});

test("S0-54: passes the rules of failure detection on", () => {
  const { gossip } = settingsOf([
    ...["--phi_threshold", "4.5", "--interval_ms", "200", "--node_id", "n"],
    ...["--dead_node_grace_ms", "10000", "--marked_for_deletion_grace_ms", "60000"],
  ]);
  assert.equal(gossip.phiThreshold, 4.5);
  assert.equal(gossip.gossipIntervalMs, 200);
  assert.equal(gossip.deadNodeGraceMs, 10_000);
  assert.equal(gossip.markedForDeletionGraceMs, 60_000);
  assert.equal(gossip.nodeName, "n");
});

test("passes everything about HTTP on, and a rate limit with a window", () => {
  assert.equal(settingsOf([]).http.rateLimit, undefined);
  const { http } = settingsOf([
    ...["--dialects", "gossip-kv", "--dialects=raft-cluster", "--forward-writes=false"],
    ...["--cors-origins", "https://a.example,*", "--rate-limit-max", "5"],
    ...["--body-limit-bytes", "2048", "--connections-max", "9", "--close-grace-ms", "7"],
  ]);
  assert.deepEqual(http.dialects, ["gossip-kv", "raft-cluster"]);
  assert.equal(http.forwardWrites, false);
  assert.deepEqual(http.corsOrigins, ["https://a.example", "*"]);
  assert.deepEqual(http.rateLimit, { max: 5, windowMs: 60_000 });
  assert.deepEqual([http.bodyLimitBytes, http.connectionsMax, http.closeGraceMs], [2048, 9, 7]);
  const limited = settingsOf(["--rate-limit-max", "5", "--rate-limit-window-ms", "100"]);
  assert.deepEqual(limited.http.rateLimit, { max: 5, windowMs: 100 });
  assert.throws(() => settingsOf(["--rate-limit-window-ms", "100"]), {
    code: "invalid_argument",
    message: /--rate-limit-window-ms needs --rate-limit-max/,
  });
});

test("S3-32: bootstraps with an empty join, unless it knows of others or is told not to", () => {
  const bootstraps = (...argv: readonly string[]): boolean => {
    const parsed = parseOptions(NODE_SCHEMA, ["--id", "1", ...argv]);
    assert.ok(parsed.kind === "values");
    return (
      resolveMemberSettings({ ...parsed.values, join: [] }, 1, "1.2.3").node.bootstrap === true
    );
  };
  assert.equal(bootstraps(), true);
  assert.equal(settingsOf([]).node.bootstrap, false, "nothing is said of join");
  for (const more of [["--seed", "a:1"], ["--bootstrap-expect", "3"], ["--bootstrap=false"]]) {
    assert.equal(bootstraps(...more), false, more[0]);
  }
});

test("H38: --health-addr is where the second port listens, and its name is one of the node's", () => {
  assert.equal(settingsOf([]).http.healthAddress, undefined);
  const { healthAddress, hosts = [] } = settingsOf(["--health-addr", "probe.example:10001"]).http;
  assert.deepEqual(healthAddress, { host: "probe.example", port: 10_001 });
  assert.ok(hosts.includes("probe.example"));
});

test("H26: its own addresses and --http-hosts are the names that its HTTP server answers to", () => {
  const hosts = (argv: readonly string[]): readonly string[] => settingsOf(argv).http.hosts ?? [];
  const everywhere = ["--listen", "0.0.0.0:10001", "--public-addr", "db1.example"];
  assert.ok(hosts(everywhere).includes("db1.example"));
  assert.ok(hosts(["--listen", "db2:10001"]).includes("db2"));
  const named = hosts([...everywhere, "--http-hosts", "DB,caucus.example"]);
  for (const name of ["db", "caucus.example", "db1.example"]) assert.ok(named.includes(name), name);
});

test("no default asks for the registry, so that a secured agent starts without a token", () => {
  const asks = (...argv: string[]) => asksForRegistry(settingsOf(argv).registry ?? assert.fail());
  assert.deepEqual(
    [asks(), asks("--restart-grace-ms=5"), asks("--leave-on-stop")],
    [false, true, true],
  );
});
