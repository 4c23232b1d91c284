/** The relay between real agents and members. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { FAULTY_MACHINES, metric, RegistryCluster, setFaults } from "@caucus/cli/testing";
import { ConsulApi } from "./consul-api.ts";

const WAITS = 'caucus_http_relayed_calls{kind="wait"}';

test("H183: blocking queries through an agent take no connection of its member", async () => {
  await using cluster = await RegistryCluster.start({ flags: ["--connections-max", "16"] });
  const [member, edge] = [cluster.members.node(1), new ConsulApi(await cluster.addAgent("edge"))];
  await eventually("a write", () => edge.ok("PUT kv/k", "old"));
  const { index } = await edge.ask("kv/k");
  const waits = Array.from({ length: 300 }, () => edge.ask(`kv/k?raw&index=${index}`));
  await eventually("all wait", async () => (await metric(member, WAITS)) === waits.length);
  await new ConsulApi(member).ok("PUT kv/other", "direct");
  await edge.ok("PUT kv/k", "new");
  for (const { text } of await Promise.all(waits)) assert.equal(text, "new");
});

test("H181: a wait outlasts lost datagrams, and ends once the only member is silent on its relay too", async () => {
  await using cluster = await RegistryCluster.start(FAULTY_MACHINES);
  const [member, agent] = [cluster.members.node(1), await cluster.addAgent("edge")];
  const edge = new ConsulApi(agent);
  await eventually("a write", () => edge.ok("PUT kv/k", "old"));
  const { index } = await edge.ask("kv/k");
  const wait = edge.ask(`kv/k?raw&index=${index}`);
  await setFaults(member, { dropsDatagrams: true });
  await eventually(
    "it is alone",
    async () => (await metric(agent, "caucus_gossip_live_nodes")) === 1,
  );
  // An agent looks into gossip every second, and so at least once during this query.
  assert.equal((await edge.ask(`kv/k?raw&wait=2s&index=${index}`)).text, "old");
  await edge.ok("PUT kv/k", "new");
  const woken = await wait;
  assert.equal(woken.text, "new");

  process.kill(member.pid, "SIGSTOP");
  const ended = await edge
    .ask(`kv/k?index=${woken.index}`)
    .finally(() => process.kill(member.pid, "SIGCONT"));
  assert.equal(ended.status, 500);
  // The timeout of a ping would come later, and give another reason.
  assert.match(ended.text, /the call has ended early/);
  await setFaults(member, {});
  await eventually("the log tells of both changes", () =>
    /shows no live member.*shows a member again/s.test(agent.output),
  );
});

test("H81: when an agent's member fails under load, no read fails, no wait misses a change, and no write is repeated", async () => {
  await using cluster = await RegistryCluster.start({ size: 3, ...FAULTY_MACHINES });
  const { members } = cluster;
  const edge = new ConsulApi(await cluster.addAgent("edge"));
  await eventually("a write", () => edge.ok("PUT kv/signal", "start"));
  let [isOver, writes, seen] = [false, 0, ""];
  const [confirmed, failures]: [string[], string[]] = [[], []];
  const read = async (line: string, body?: object) => {
    const answer = await edge.ask(line, body);
    if (answer.status !== 200) failures.push(`${line}: ${answer.status} ${answer.text}`);
    return answer;
  };
  const write = async () => {
    const Key = `w/${writes++}`;
    // A repetition would find the key, and get 409.
    const operations = [
      { KV: { Verb: "check-not-exists", Key } },
      { KV: { Verb: "set", Key, Value: "MQ==" } },
    ];
    const { status, text } = await edge.ask("PUT txn", operations);
    if (status === 200) confirmed.push(Key);
    else if (status !== 500) failures.push(`${Key}: ${status} ${text}`);
  };
  let index = 0;
  const follow = async () => {
    ({ index, text: seen } = await read(`kv/signal?raw&index=${index}`));
  };
  const transact = () => read("PUT txn", [{ KV: { Verb: "get", Key: "signal" } }]);
  const steps = [
    write,
    write,
    write,
    follow,
    transact,
    () => read("kv/signal"),
    () => read("kv/s?recurse"),
  ];
  const load = Promise.all(
    steps.map(async (step) => {
      while (!isOver) await step();
    }),
  );
  for (const fault of ["killed", "cut off", "frozen", "stopped"]) {
    const goal = confirmed.length + 50;
    await eventually("writes go on", () => confirmed.length >= goal);
    const lost = await eventually("the query waits", async () => {
      const counts = await Promise.all(members.nodes.map((node) => metric(node, WAITS)));
      return members.nodes[counts.indexOf(1)] ?? false;
    });
    if (fault === "cut off") await setFaults(lost, { isCutOff: true });
    else if (fault === "frozen") process.kill(lost.pid, "SIGSTOP");
    else await lost.kill(fault === "killed" ? "SIGKILL" : "SIGTERM");
    const leader = await members.leader(members.nodes.filter((node) => node !== lost));
    await eventually("the signal", () => new ConsulApi(leader).ok("PUT kv/signal", fault));
    await eventually(`the wait has seen that its member was ${fault}`, () => seen === fault);
    if (fault === "cut off") await setFaults(lost, {});
    else if (fault === "frozen") process.kill(lost.pid, "SIGCONT");
    else await lost.start();
    await members.ready();
  }
  isOver = true;
  await edge.ok("PUT kv/signal", "end");
  await load;
  assert.deepEqual(failures, []);
  const stored = new Set(await edge.ok<string[]>("kv/w/?keys"));
  assert.deepEqual(
    confirmed.filter((key) => !stored.has(key)),
    [],
  );
});
