import assert from "node:assert/strict";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { eventually } from "@caucus/base/testing";
import { must } from "./client.ts";
import { type Etcdctl, startEtcdctl, WITHOUT_ETCDCTL } from "./etcdctl.ts";
import { type Member, startMember } from "./member.ts";
import { fill, putAll, under } from "./writes.ts";

/** In order, from an empty store with the lease ff. A third entry is the input. */
const COMMANDS: readonly (readonly [command: string, output: string | RegExp, input?: string])[] = [
  ["put a 3", "OK"],
  ["put a --prev-kv", "OK a 3", "2"],
  ["put b 1 --lease=ff", "OK"],
  ["put b 9 --ignore-lease", "OK"],
  ["put ab --ignore-value", "Error: etcdserver: key not found [1]"],
  ["put ab 5", "OK"],
  ["get a --rev=2 --consistency=s --print-value-only", "3"],
  ["get a --prefix --keys-only", "a ab"],
  ["get ab --from-key --limit=1 -w json", /"revision":6,.*"key":"YWI=".*"more":true,"count":2}$/],
  ["get a c --sort-by=VALUE --order=DESCEND", "b 9 ab 5 a 2"],
  ["txn", "SUCCESS OK t 1", 'value("a") = "2"\nmod("b") > "2"\n\nput t 1\nget t\n\nput u 1\n\n'],
  ["txn --interactive", /FAILURE 1$/, 'version("no") > "0"\n\nput u 1\n\ndel t\n\n'],
  ["lease grant 60", /^lease [0-9a-f]{16} granted with TTL\(60s\)$/],
  ["lease list", /^found 2 leases .*00000000000000ff/],
  ["lease timetolive ff --keys", /TTL\(600s\), remaining\(5\d\ds\), attached keys\(\[b\]\)$/],
  ["lease keep-alive ff --once", "lease 00000000000000ff keepalived with TTL(600)"],
  ["lease revoke ff", "lease 00000000000000ff revoked"],
  ["lease timetolive ff", "lease 00000000000000ff already expired"],
  ["lease keep-alive ff", "lease 00000000000000ff expired or revoked."],
  ["del ab --from-key --prev-kv", "1 ab 5"],
  ["del a --prefix", "1"],
  ["compaction 5 --physical", "compacted revision 5"],
  ["get a --rev=4", "Error: etcdserver: mvcc: required revision has been compacted [1]"],
  ["watch a --rev=4", /required revision has been compacted.* \[5\]$/],
  ["lock L --ttl=5 -- printenv ETCD_LOCK_KEY", /^L\/[0-9a-f]+$/],
  ["member list", /^[0-9a-f]+, started, 1, http:\/\/127.0.0.1:\d+, , false$/],
  ["member remove 1", "Error: etcdserver: member not found [1]"],
  ["member add new --peer-urls=http://127.0.0.1:1", /caucus node --join.* \[1\]$/],
  ["user list", /^$/],
  ["role add app", /--secret-file \[1\]$/],
  ["endpoint health", /is healthy/],
  ["endpoint status", /^127.0.0.1:\d+, [0-9a-f]+, 3.6.11, 4.1 kB, true, false, \d+, \d+, \d+,$/],
  ["endpoint hashkv --rev=6", /^127.0.0.1:\d+, \d+$/],
  ["move-leader 1", "Error: etcdserver: bad leader transferee [1]"],
  ["alarm list", ""],
  ["alarm disarm", ""],
  ["defrag", /^Finished defragmenting/],
  ["--user=a:b get a", ""],
];

describe("etcdctl", { skip: WITHOUT_ETCDCTL }, () => {
  let member: Member;
  const start = (command: string): Etcdctl => startEtcdctl(`127.0.0.1:${member.port}`, command);
  const hasWatches = (count: number): Promise<unknown> =>
    eventually(`${count} watches`, () => member.node.metrics.counts().watches.open === count);
  before(async () => {
    member = await startMember();
  });
  after(() => member[Symbol.asyncDispose]());

  it("runs each command that ends by itself", async () => {
    await must(member.connect(), "LeaseGrant", { ID: 0xff, TTL: 600 });
    for (const [command, output, input = ""] of COMMANDS) {
      const etcdctl = start(command);
      etcdctl.type(input);
      if (typeof output === "string") assert.equal(await etcdctl.ended(), output);
      else assert.match(await etcdctl.ended(), output);
    }
  });

  it("saves a snapshot", async (t) => {
    const folder = mkdtempSync(join(tmpdir(), "caucus-test-"));
    t.after(() => rmSync(folder, { recursive: true }));
    assert.match(await start(`snapshot save ${folder}/saved`).ended(), /^Snapshot saved at \S+$/);
    assert.equal(statSync(`${folder}/saved`).size % 512, 32);
  });

  it("watches", async () => {
    const revision = await putAll(member, ["w/a"]);
    await using past = start(`watch w/ --prefix --prev-kv --rev=${revision}`);
    await using asking = start("watch --interactive");
    asking.type("watch w/a\nwatch w/b w/c\n");
    await hasWatches(3);
    await putAll(member, ["w/a", "w/b"], 2);
    await past.saw(/^PUT w\/a v PUT w\/a v w\/a vv PUT w\/b vv$/);
    asking.type("progress\n");
    await asking.saw(new RegExp(`^(?=.*w/a vv)(?=.*w/b vv).*progress notify: ${revision + 1}`));
  });

  it("passes a lock and a leadership on", async () => {
    await hasWatches(0);
    await using holder = start("lock M");
    await using leader = start("elect E one");
    await using listener = start("elect E --listen");
    await Promise.all([holder.saw(/^M\//), leader.saw(/one/), listener.saw(/one$/)]);
    await using waiter = start("lock M echo mine");
    await using rival = start("elect E two");
    await hasWatches(3);
    await Promise.all([holder.ended("SIGINT"), leader.ended("SIGINT")]);
    assert.equal(await waiter.ended(), "mine");
    await Promise.all([rival.saw(/two$/), listener.saw(/^E\/\w+ one E\/\w+ two$/)]);
  });

  it("mirrors a prefix to another cluster", async () => {
    await using other = await startMember();
    await fill(member, "m/", 20);
    await using mirror = start(`make-mirror --prefix=m/ --dest-prefix=n/ 127.0.0.1:${other.port}`);
    const client = other.connect();
    const has = (count: number): Promise<unknown> =>
      eventually(
        `${count} keys`,
        async () => (await must(client, "Range", under("n/"))).count === count,
      );
    await has(20);
    await must(member.connect(), "DeleteRange", under("m/00001"));
    await has(10);
    assert.equal(await mirror.ended("SIGKILL"), " [null]");
  });
});
