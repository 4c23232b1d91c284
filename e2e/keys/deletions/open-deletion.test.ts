/** What the clients of all three APIs see of a deletion that is held open on real members. */
import assert from "node:assert/strict";
import { Agent } from "node:https";
import { test } from "node:test";
import { eventually, sampled } from "@caucus/base/testing";
import { type Endpoint, metric, type NodeProcess, runCommand } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { Etcd3, type IWatchRequest } from "etcd3";
import { ConsulApi } from "../../consul/consul-api.ts";
import { Connection } from "../../mixed/apis.ts";
import {
  type DeletingCluster,
  fill,
  keyOf,
  OPEN_REVISION,
  startDeleting,
} from "./deleting-cluster.ts";

const KEYS = 3_000;
const PATIENTLY = "timeout_ms=60000";
const WAITED = /has not passed yet, and its time has run out/;

interface Scene extends DeletingCluster {
  readonly follower: NodeProcess;
  readonly agent: Endpoint;
  /** Empty without a secret. */
  readonly token: string;
  at(node: Endpoint): ConsulApi;
  /** Runs a command at the follower, and returns its exit code and all that it has printed. */
  caucus(line: string): Promise<string>;
}

function rangeOf(prefix: string): { key: string; range_end: string } {
  return { key: btoa(prefix), range_end: btoa(`${prefix}~`) };
}

/** Deletes a prefix without naming a timeout. `count` finds the number of keys in the answer, if it has one. */
type Way = readonly [count: RegExp | undefined, (scene: Scene, prefix: string) => Promise<unknown>];

const WAYS: Readonly<Record<string, Way>> = {
  "our API through an agent": [
    /"count":(\d+)/,
    ({ agent, at }, prefix) =>
      at(agent).ok("POST /api/txn", { success: [{ op: "delete", prefix }] }),
  ],
  "etcd's DeleteRange": [
    /"deleted":"(\d+)"/,
    ({ at, etcdOf, follower }, prefix) =>
      at(etcdOf(follower)).ok("POST /v3/kv/deleterange", rangeOf(prefix)),
  ],
  "a branch of etcd's Txn": [
    /"deleted":"(\d+)"/,
    ({ at, etcdOf, follower }, prefix) =>
      at(etcdOf(follower)).ok("POST /v3/kv/txn", {
        compare: [{ key: btoa("missing"), target: "VERSION", version: 1 }],
        failure: [{ request_delete_range: rangeOf(prefix) }],
      }),
  ],
  "Consul's recurse through an agent": [
    undefined,
    ({ agent, at }, prefix) => at(agent).ok(`DELETE kv/${prefix}?recurse`),
  ],
  "Consul's delete-tree": [
    undefined,
    ({ at, follower }, Key) => at(follower).ok("PUT txn", [{ KV: { Verb: "delete-tree", Key } }]),
  ],
};

async function deletesInEveryWay(scene: Scene): Promise<void> {
  const { at, follower, hold, release, step } = scene;
  for (const [name, [count, remove]] of Object.entries(WAYS)) {
    const filled = await fill(follower, "way/", 1_001);
    hold();
    const answer = remove(scene, "way/");
    assert.equal(await step(), filled + 1, name);
    release();
    const text = JSON.stringify(await answer);
    if (count !== undefined) assert.equal(count.exec(text)?.[1], "1001", `${name}: ${text}`);
    assert.equal((await at(follower).ask("kv/way/?keys")).status, 404, name);
  }
}

/** One stream of etcd with a watch of each prefix. Events read `revision key`. */
async function watchAll({ etcdOf, follower }: Scene, prefixes: readonly string[], after: number) {
  const { apiAddress, tls } = etcdOf(follower);
  const [rootCertificate, certChain, privateKey] = [tls?.ca, tls?.cert, tls?.key].map((pem) =>
    Buffer.from(pem ?? ""),
  ) as [Buffer, Buffer, Buffer];
  const etcd = new Etcd3({
    hosts: tls ? `https://${apiAddress.replace(/.*:/, "localhost:")}` : apiAddress,
    ...(tls && { credentials: { rootCertificate, certChain, privateKey } }),
  });
  const stream = await etcd.watchClient.watch();
  const events = prefixes.map((): string[] => []);
  const progress: number[] = [];
  stream.on("error", () => {});
  stream.on("data", ({ events: told, header, watch_id: id }) => {
    if (id === "-1") progress.push(Number(header.revision));
    for (const { kv } of told) events[Number(id)]?.push(`${kv.mod_revision} ${kv.key}`);
  });
  for (const prefix of prefixes) {
    const [key, range_end] = [Buffer.from(prefix), Buffer.from(`${prefix}~`)];
    stream.write({ create_request: { key, range_end, start_revision: after + 1 } });
  }
  return {
    events,
    progress,
    askForProgress: () => stream.write({ progress_request: {} } as IWatchRequest),
    [Symbol.dispose]() {
      stream.cancel();
      etcd.close();
    },
  };
}

async function holdsUpOnlyItsRange(scene: Scene): Promise<void> {
  const { agent, at, caucus, follower, hold, release, step } = scene;
  const [api, last] = [at(agent), keyOf("big/", KEYS - 1)];
  const etcd = at(scene.etcdOf(follower));
  await fill(follower, "big/", KEYS);
  await etcd.ok("POST /v3/lease/grant", { ID: 7, TTL: 600 });
  const leased = await etcd.ok<{ header: { revision: string } }>("POST /v3/kv/put", {
    key: btoa(last),
    lease: 7,
  });
  const filled = Number(leased.header.revision);
  using stream = await watchAll(scene, ["big/", "by/"], filled);
  const blocked = api.ask(`kv/${last}?index=${filled}`);
  hold();
  const deleted = caucus("kv delete --prefix big/");
  const revision = await step();
  const put = api.ok<{ revision: number }>(`PUT /api/kv/big/new?${PATIENTLY}`, "1");
  const count = api.ok<{ count: number }>(`/api/kv?prefix=big/00&count_only=true&${PATIENTLY}`);
  const backup = caucus(`backup ${scene.pathOf("backup")} --json`);
  const snapshot = api.ask("snapshot");

  await api.ok("PUT kv/by/1", "1");
  await eventually("the bystander's event", () => stream.events[1]?.length === 1);
  stream.askForProgress();
  await api.ok("PUT kv/by/2", "2");
  await eventually("an event behind the request", () => stream.events[1]?.length === 2);
  assert.equal(await api.ok("kv/by/2?raw"), 2);
  assert.equal((await api.ask(`kv/${keyOf("big/", 0)}`)).status, 404);
  // An export leaves out the key with a lease.
  assert.match(await caucus(`export --prefix big/ --revision ${filled}`), /exported 2999 keys/);
  assert.match(await caucus("doctor"), new RegExp(`deletion of revision ${revision} is under way`));
  await etcd.ok("POST /v3/lease/timetolive", { ID: 7 });
  await etcd.ok("POST /v3/lease/leases", {});
  await at(follower).ok("/api/locks");
  const local = await caucus(`backup --local ${scene.pathOf("local")}`);
  assert.match(local, new RegExp(`with some that revision ${revision} was still deleting`));
  // These take the default timeout, so the deletion outlasts it too.
  await Promise.all([
    api.refuses(500, WAITED, `kv/${last}?stale`),
    api.refuses(500, WAITED, "PUT kv/big/late", "1"),
    api.refuses(504, WAITED, "/api/changes?prefix=big/"),
    at(follower).refuses(503, WAITED, "POST /api/kv/compact", { revision }),
  ]);
  assert.deepEqual([stream.events[0], stream.progress], [[], []]);

  release();
  assert.equal(await deleted, `0 revision ${revision}, keys deleted: ${KEYS}\n`);
  assert.equal((await put).revision, revision + 3);
  assert.equal((await count).count, 0);
  assert.equal((await blocked).status, 404);
  assert.equal((await snapshot).status, 200);
  assert.match(await backup, /^0 .*"keys": ?[23],/s);
  assert.deepEqual(await api.ok("kv/big/?keys"), ["big/new"]);
  await eventually("the progress", () => stream.progress.some((each) => each >= revision + 1));
  await eventually("the last event", () => stream.events[0]?.at(-1)?.endsWith("new") === true);
  assert.deepEqual(stream.events[0], [
    ...Array.from({ length: KEYS }, (_, place) => `${revision} ${keyOf("big/", place)}`),
    `${revision + 3} big/new`,
  ]);
}

async function outlastsCallerAndLeader(scene: Scene): Promise<void> {
  const { cluster, follower, hold, release, step } = scene;
  // N102: without a leader, a token reads only for ten seconds, but root's certificate goes on.
  const api = new ConsulApi(follower, {}, follower.tls && new Agent(follower.tls));
  const filled = await fill(follower, "lost/", KEYS);
  hold();
  const leaving = new AbortController();
  const caller = new Connection(follower, scene.token, leaving.signal);
  const givenUp = assert.rejects(caller.ask("DELETE /v1/kv/lost/?recurse"), { name: "AbortError" });
  await step();
  leaving.abort();
  await givenUp;
  const others = cluster.members.nodes.filter((node) => node !== follower);
  await Promise.all(others.map((node) => node.kill()));
  for (const query of ["", `&index=${filled}&wait=10ms`]) {
    const { index, text } = await eventually("a stale list", async () => {
      const answer = await api.ask(`kv/lost/?keys&stale${query}`);
      return answer.status === 200 && answer;
    });
    assert.deepEqual([JSON.parse(text).length, index], [KEYS, filled]);
  }
  release();
  await Promise.all(others.map((node) => node.start()));
  await eventually("the deletion ends", async () => (await metric(follower, OPEN_REVISION)) === 0);
  assert.equal((await api.ask("kv/lost/?keys&stale")).status, 404);
}

for (const mode of sampled(["plain", "with a secret"]))
  test(`N350 N351 N352 N353 N355: a large deletion holds up only its range, and outlasts its caller and leader, ${mode}`, async () => {
    const isPlain = mode === "plain";
    await using deleting = await startDeleting(isPlain ? {} : { secret: createSecret() });
    const { cluster } = deleting;
    const agent = await cluster.addAgent("edge");
    const token = isPlain
      ? ""
      : await cluster.token(
          "app",
          "read,write,delete=*",
          "history:compact",
          "backup",
          "leases:manage",
        );
    const headers = {
      "content-type": "application/json",
      ...(token && { authorization: `Bearer ${token}` }),
    };
    const leader = await cluster.members.leader();
    const follower = cluster.members.nodes.find((node) => node !== leader) ?? assert.fail();
    const root = isPlain ? [] : [`--secret-file=${cluster.members.secretFile}`];
    const scene: Scene = {
      ...deleting,
      agent,
      follower,
      token,
      at: (node) => new ConsulApi(node, headers),
      async caucus(line) {
        const words = [...line.split(" "), `--endpoint=${follower.apiAddress}`, ...root];
        const { code, err, out } = await runCommand(words);
        return `${code} ${out}${err}`;
      },
    };
    await eventually("the agent has a member", () => scene.at(agent).ok("/api/kv"));
    await deletesInEveryWay(scene);
    await holdsUpOnlyItsRange(scene);
    await outlastsCallerAndLeader(scene);
  });

test("a check whose session has a key in an open deletion holds up no result of its node", async () => {
  await using deleting = await startDeleting();
  const { cluster, hold, release, step } = deleting;
  const leader = await cluster.members.leader();
  const [member, agent] = [new ConsulApi(leader), new ConsulApi(await cluster.addAgent("edge"))];
  const passes = async (name: string): Promise<boolean> =>
    (await member.ok<unknown[]>(`health/service/${name}?passing`)).length > 0;
  for (const Name of ["db", "web"]) {
    const service = { Name, Check: { TTL: "10m", Status: "passing" } };
    await eventually(`${Name} is registered`, () =>
      agent.ok("PUT agent/service/register", service).then(() => true),
    );
    await eventually(`${Name} passes`, () => passes(Name));
  }
  await fill(leader, "big/", KEYS);
  const { ID } = await agent.ok<{ ID: string }>("PUT session/create", { Checks: ["service:db"] });
  for (const key of ["big/zleader", "outside"])
    assert.equal(await agent.ok(`PUT kv/${key}?acquire=${ID}`, "1"), true);
  hold();
  const deleted = member.ok("DELETE kv/big/?recurse");
  // If the test fails, this is cut off, and must not hide the cause.
  deleted.catch(() => {});
  const revision = await step();
  for (const name of ["db", "web"]) {
    await agent.ok(`PUT agent/check/fail/service:${name}`, "");
    await eventually(`${name} no longer passes`, async () => !(await passes(name)));
  }
  assert.equal(await metric(leader, OPEN_REVISION), revision);
  release();
  await deleted;
  await eventually(
    "the lock is free",
    async () => !(await member.ask("kv/outside")).text.includes(ID),
  );
});
