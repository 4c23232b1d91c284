/** Keys, transactions and locks through Consul's API. */
import assert from "node:assert/strict";
import { type HttpRequest, runHttpLoad } from "../load/http-load.ts";
import { microsOf } from "./blocking-queries.ts";
import { call, HOST, type RegistryAgent, type RegistrySystem } from "./registry-system.ts";

const CONNECTIONS = 32;
const KEYS = 1_000;
const ROUND_MS = 1_000;
const HAND_OVERS = 20;

let writes = 0;

/** Each value is new, because neither system writes a key that would stay as it is. */
function nextValue(): string {
  return `${++writes}`.padStart(100, "1");
}

function keyOf(number: number): string {
  return `bench/${number % KEYS}`;
}

export const KEY_REQUESTS: Readonly<Record<string, (count: number) => HttpRequest>> = {
  puts: () => ({ method: "PUT", path: `/v1/kv/${keyOf(writes)}`, body: nextValue() }),
  gets: (count) => ({ method: "GET", path: `/v1/kv/${keyOf(count)}` }),
  "transactions of four puts": () => {
    const operations = [0, 1, 2, 3].map(() => ({
      KV: { Verb: "set", Key: keyOf(writes), Value: btoa(nextValue()) },
    }));
    return { method: "PUT", path: "/v1/txn", body: JSON.stringify(operations) };
  },
};

export async function fillKeys({ owner }: RegistrySystem): Promise<void> {
  for (let first = 0; first < KEYS; first += 50) {
    const operations = Array.from({ length: 50 }, (_, at) => ({
      KV: { Verb: "set", Key: keyOf(first + at), Value: btoa(nextValue()) },
    }));
    await ask(owner, "txn", operations);
  }
}

export async function keyRound(
  system: RegistrySystem,
  requestOf: (count: number) => HttpRequest,
  place: "an agent" | "the leader" = "an agent",
): Promise<{ perSecond: number; micros: number }> {
  const { httpPort: port } = place === "an agent" ? system.owner : await system.leader();
  const before = microsOf(system);
  const { answers, perSecond } = await runHttpLoad({
    targets: [{ host: HOST, port }],
    connections: CONNECTIONS,
    durationMs: ROUND_MS,
    request: (connection, count) => requestOf(connection + CONNECTIONS * count),
  });
  return { perSecond, micros: (microsOf(system) - before) / answers };
}

/**
 * Two sessions on two agents pass a lock back and forth, as Consul's Go client does: the one waits in a
 * blocking query, and acquires when the other has released. Returns the mean time of that in ms.
 */
export async function handOverLock({ asked, owner }: RegistrySystem): Promise<number> {
  const create = async (agent: RegistryAgent): Promise<{ agent: RegistryAgent; id: string }> => {
    const { ID } = (await ask(agent, "session/create")) as { ID: string };
    return { agent, id: ID };
  };
  let [holder, waiter] = [await create(owner), await create(asked)];
  const path = `kv/lock/${holder.id}`;
  assert.equal(await ask(holder.agent, `${path}?acquire=${holder.id}`), true);
  let tookMs = 0;
  for (let count = 0; count < HAND_OVERS; count++) {
    const [{ ModifyIndex }] = (await (await call(waiter.agent, "GET", path)).json()) as [
      { ModifyIndex: number },
    ];
    const woken = call(waiter.agent, "GET", `${path}?index=${ModifyIndex}`);
    // One further read gives the query time to arrive.
    await (await call(waiter.agent, "GET", path)).text();
    const beganMs = performance.now();
    const released = ask(holder.agent, `${path}?release=${holder.id}`);
    await (await woken).text();
    assert.equal(await ask(waiter.agent, `${path}?acquire=${waiter.id}`), true);
    tookMs += performance.now() - beganMs;
    assert.equal(await released, true);
    [holder, waiter] = [waiter, holder];
  }
  for (const { agent, id } of [holder, waiter]) await ask(agent, `session/destroy/${id}`);
  return tookMs / HAND_OVERS;
}

async function ask(agent: RegistryAgent, path: string, body?: object): Promise<unknown> {
  const answer = await call(agent, "PUT", path, body);
  const text = await answer.text();
  assert.equal(answer.status, 200, `${path}: ${text}`);
  return JSON.parse(text);
}
