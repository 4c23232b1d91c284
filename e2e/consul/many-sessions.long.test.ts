import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { ask, RegistryCluster } from "@caucus/cli/testing";

const SESSIONS = 50_000;
const DOOMED = 10_000;

test("K128: 10,000 of 50,000 sessions end with their check in one entry, which costs no term", async (t) => {
  await using cluster = await RegistryCluster.start({ size: 3 });
  const leader = await cluster.members.leader();
  const call = async (method: string, path: string, body?: object) => {
    const init = { method, body: body === undefined ? null : JSON.stringify(body) };
    const answer = await fetch(`http://${leader.apiAddress}/v1/${path}`, init);
    return { status: answer.status, text: await answer.text() };
  };
  const put = async (path: string, body?: object) => {
    const { status, text } = await call("PUT", path, body);
    assert.equal(status, 200, text);
    return JSON.parse(text);
  };
  const terms = () =>
    Promise.all(
      cluster.members.nodes.map(async (node) => {
        const { body } = await ask(node, "/api/cluster");
        return (body as { term: number }).term;
      }),
    );
  const external = { Node: "db", Address: "192.0.2.1" };
  const check = (Status: string) => ({ ...external, Check: { CheckID: "up", Name: "up", Status } });
  await put("catalog/register", check("passing"));
  const before = await terms();
  assert.ok(before.every(Number.isInteger));

  let next = 0;
  const fill = async (): Promise<void> => {
    for (let at = next++; at < SESSIONS; at = next++) {
      const isDoomed = at % (SESSIONS / DOOMED) === 0;
      const session = {
        Node: "db",
        NodeChecks: isDoomed ? ["up"] : [],
        TTL: "1h",
        Behavior: "delete",
      };
      const { ID } = await put("session/create", session);
      if (isDoomed) assert.equal(await put(`kv/held/${at}?acquire=${ID}`), true);
    }
  };
  await Promise.all(Array.from({ length: 64 }, fill));
  const refusal = await call("PUT", "session/create", { Node: "db", Checks: [] });
  assert.match(refusal.text, /50000 sessions exist/);

  const beganMs = performance.now();
  const { status, text } = await call("PUT", "catalog/register", check("critical"));
  // On a slow machine the entry outlasts the request's 5 s. A later write then shows that it is done.
  if (status === 504) await eventually("a later write", () => put("kv/later"));
  else assert.equal(status, 200, text);
  t.diagnostic(`their end took ${Math.round(performance.now() - beganMs)} ms`);
  assert.equal((await call("GET", "kv/held/?recurse")).status, 404);
  assert.equal(JSON.parse((await call("GET", "session/list")).text).length, SESSIONS - DOOMED);
  await eventually("all are ready", () => cluster.members.ready());
  assert.deepEqual(await terms(), before);
});
