/** Some commands of etcdctl put an endpoint into `:authority` as it was given, with its scheme. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { eventually, sampled } from "@caucus/base/testing";
import type { CaucusProcess } from "@caucus/cli/testing";
import { outputOf } from "../../testing/programs.ts";
import { type Stage, stop, withPrograms } from "../stage.ts";
import { type EtcdPort, etcdctlFlags, startEtcdPort } from "./etcd-port.ts";

/** In order. LEASE and REVISION stand for what an earlier command has printed. */
const COMMANDS: readonly (readonly [command: string, output: RegExp, input?: string])[] = [
  ["lease grant 600", /^lease (?<LEASE>\w+) granted/],
  ["put a 1 --lease=LEASE -w=json", /"revision":(?<REVISION>\d+)/],
  ["get a", /^a\n1\n$/],
  ["txn", /^SUCCESS\s+OK\n$/, 'value("a") = "1"\n\nput b 2\n\n\n'],
  ["del b", /^1\n$/],
  ["lease list", /^found \d+ leases/],
  ["lease timetolive LEASE --keys", /attached keys\(\[a\]\)/],
  ["lease keep-alive LEASE --once", /keepalived with TTL\(600\)/],
  ["lease revoke LEASE", /revoked/],
  ["compaction REVISION", /^compacted revision/],
  ["lock L echo mine", /^mine\n$/],
  ["member list", /^(\w+, started, .*\n){3}$/],
  ["alarm list", /^$/],
  ["alarm disarm", /^$/],
  ["snapshot save FOLDER/saved", /Snapshot saved/],
];

/** Each prints this line for every endpoint. */
const OF_ENDPOINTS = [
  ["endpoint status", /^\S+, \w+, 3\.\d+\.\d+, .*, (true|false), false, /gm],
  ["endpoint health", /^\S+ is healthy/gm],
  ["endpoint hashkv", /^\S+, \d+$/gm],
  ["defrag", /^Finished defragmenting/gm],
] as const;

/** That of the suite that is running. */
let port: EtcdPort;

const check = (name: string, body: (stage: Stage) => Promise<void>) =>
  it(name, withPrograms(["etcdctl"], body));
const urls = () => port.addresses.map((address) => `${port.scheme}://${address}`);
const start = (stage: Stage, at: unknown, line: string, flags = etcdctlFlags(port)) =>
  stage.start("etcdctl", [`--endpoints=${at}`, ...flags, ...line.split(" ")]);
const printed = async (running: CaucusProcess) => {
  await outputOf(running);
  return running.printed();
};
const asUser = () => [
  ...etcdctlFlags(port).slice(0, 2),
  ...(port.tls ? [`--cacert=${port.tls.ca}`] : []),
  `--user=app:${port.tls?.token ?? "any"}`,
];

for (const usesTls of sampled([true, false])) {
  describe(usesTls ? "etcdctl with TLS" : "etcdctl without TLS", () => {
    before(async () => {
      port = await startEtcdPort(3, usesTls);
    });
    after(() => port.cluster.stop());

    for (const [form, endpoints] of [
      ["host:port", () => port.addresses],
      ["URLs", urls],
    ] as const) {
      check(`runs the commands that end by themselves, with ${form}`, async (stage) => {
        const known: Record<string, string> = { FOLDER: stage.folder };
        for (const [command, output, input = ""] of COMMANDS) {
          const line = command.replace(/[A-Z]{5,}/, (name) => `${known[name]}`);
          const running = start(stage, endpoints()[0], line);
          running.child.stdin?.on("error", () => {}).end(input);
          const text = await outputOf(running);
          assert.match(text, output, line);
          Object.assign(known, output.exec(text)?.groups);
        }
        for (const [command, line] of OF_ENDPOINTS) {
          const all = await printed(start(stage, endpoints(), command));
          const found = await printed(start(stage, endpoints()[0], `${command} --cluster`));
          for (const text of [all, found]) assert.equal(text.match(line)?.length, 3, text);
        }
      });

      check(`watches, elects and mirrors, with ${form}`, async (stage) => {
        const [one, two] = endpoints();
        const { tls } = port;
        const to = tls && `--dest-cacert=${tls.ca} --dest-cert=${tls.cert} --dest-key=${tls.key} `;
        const key = stage.folder;
        const put = await outputOf(start(stage, one, `put ${key}/a 1 -w=json`));
        const since = `--rev=${JSON.parse(put).header.revision}`;
        const watch = start(stage, one, `watch copy${key}/a ${since}`);
        start(stage, one, `make-mirror --prefix=${key} --dest-prefix=copy${key} ${to ?? ""}${two}`);
        await watch.saw(/^PUT\n.*\n1\n/);
        const leader = start(stage, one, `elect E${key} first`);
        await leader.saw(/first/);
        const rival = start(stage, two, `elect E${key} second`);
        await stop(leader);
        await rival.saw(/second/);
      });

      check(`moves the leader, with ${form}`, async (stage) => {
        const next = ((await port.cluster.leader()).label % 3) + 1;
        const status = await outputOf(start(stage, endpoints()[next - 1], "endpoint status"));
        const moved = start(stage, endpoints(), `move-leader ${status.split(", ")[1]}`);
        assert.match(await outputOf(moved), /^Leadership transferred/);
        assert.equal((await port.cluster.leader()).label, next);
      });
    }

    check("asks all members with --user", async (stage) => {
      for (const [command, line] of OF_ENDPOINTS) {
        const text = await printed(start(stage, urls()[0], `${command} --cluster`, asUser()));
        assert.equal(text.match(line)?.length, 3, text);
      }
    });

    check("names a member that is down, and removes it", async (stage) => {
      const [first, , last] = urls();
      const [, id] = (await outputOf(start(stage, last, "endpoint status"))).split(", ");
      await port.cluster.node(3).kill("SIGKILL");
      await port.cluster.leader();
      for (const flags of [etcdctlFlags(port), asUser()]) {
        await eventually("two of three are healthy", async () => {
          const line = "endpoint health --cluster --dial-timeout=2s --command-timeout=2s";
          const running = start(stage, first, line, flags);
          assert.equal((await running.ended).code, 1);
          assert.equal(running.printed().match(/ is healthy/g)?.length, 2);
          assert.ok(running.printed().includes(`${last} is unhealthy`));
        });
      }
      assert.match(await outputOf(start(stage, first, `member remove ${id}`)), /removed from/);
    });
  });
}
