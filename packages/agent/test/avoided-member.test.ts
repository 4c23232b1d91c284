/** When an agent returns to a member that it has avoided. The members pretend, and answer only `/readyz`. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import type { GossipedNode } from "@caucus/node";
import { createAgent } from "../src/index.ts";

const AVOIDED_MS = 10_000;

interface Pretender {
  readonly port: number;
  /** With `deaf`, it closes the connection without an answer. */
  status: 200 | 503 | "deaf";
  probes: number;
}

async function startPretender(t: TestContext): Promise<Pretender> {
  const server = createServer(({ socket, url }, response) => {
    assert.equal(url, "/readyz");
    pretender.probes++;
    if (pretender.status === "deaf") socket.destroy();
    else response.writeHead(pretender.status).end("{}");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const pretender: Pretender = { port, status: 503, probes: 0 };
  t.after(() => server.close());
  return pretender;
}

function gossiped({ port }: Pretender): GossipedNode {
  const apiAddress = `127.0.0.1:${port}`;
  return { cluster: "c", label: port, state: "live", isLive: true, apiAddress } as GossipedNode;
}

/** An agent before two members, of which it prefers `favourite`. */
async function sceneOf(t: TestContext) {
  const pretenders = [await startPretender(t), await startPretender(t)];
  const now = performance.now.bind(performance);
  let skippedMs = 0;
  t.mock.method(performance, "now", () => now() + skippedMs);
  const { pool } = createAgent(
    {
      members: () => pretenders.map(gossiped),
      seedCluster: () => ({ kind: "open", cluster: undefined }),
    },
    undefined,
  );
  t.after(() => pool.close());
  const [favourite, other] = pool.members().map((member) => {
    const pretender = pretenders.find(({ port }) => port === member.label) ?? assert.fail();
    return Object.assign(pretender, { member });
  });
  assert.ok(favourite && other);
  const chosen = (): number | undefined => pool.members()[0]?.label;
  /** Skips the time for which a member is avoided. Until `asked` is probed, the agent must stay at `kept`. */
  const probe = async (asked: Pretender, kept: Pretender): Promise<void> => {
    const { probes } = asked;
    skippedMs += AVOIDED_MS;
    await eventually("a probe", () => asked.probes > probes || chosen() !== kept.port);
    assert.equal(asked.probes, probes + 1, "the agent has moved without a probe");
  };
  return { chosen, favourite, other, pool, probe };
}

test("H252: an agent returns to a member that was busy only once that is ready", async (t) => {
  const { chosen, favourite, other, pool, probe } = await sceneOf(t);
  pool.avoid(favourite.member);
  await probe(favourite, other);
  favourite.status = "deaf";
  await probe(favourite, other);
  favourite.status = 200;
  await probe(favourite, other);
  await eventually("it has returned", () => chosen() === favourite.port);
  assert.equal(other.probes, 0);
});

test("H252: a member that has failed and is not ready comes after a busy one", async (t) => {
  const { chosen, favourite, other, pool, probe } = await sceneOf(t);
  await pool.tryMembers(pool.members(), undefined, async (member) =>
    member === favourite.member ? { kind: "failed", why: "x" } : { kind: "answered", value: 0 },
  );
  await probe(favourite, other);
  pool.avoid(other.member);
  await eventually("it stays with the busy one", () => chosen() === other.port, 5_000);
});

test("H252: if no member is ready, an agent takes the one whose last trouble is the oldest", async (t) => {
  const { chosen, favourite, other, pool, probe } = await sceneOf(t);
  pool.avoid(favourite.member);
  await probe(favourite, other);
  pool.avoid(other.member);
  await eventually("the other is only busy", () => chosen() === other.port, 5_000);
  await probe(other, other);
  await eventually("neither is ready", () => chosen() === favourite.port);
  pool.avoid(favourite.member);
  await probe(favourite, other);
});
