/** A secured agent whose best member is busy for a while, in each way in which it asks members. */
import assert from "node:assert/strict";
import { once } from "node:events";
import type { RequestListener } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { type AddressInfo, createServer, Socket } from "node:net";
import { text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";
import { createAgent, RegistryLink } from "@caucus/agent";
import { freePorts } from "@caucus/base/testing";
import { toHave } from "@caucus/node";
import { CLUSTER_SERVER_NAME, createSecret, NodeSecurity } from "@caucus/security";
import { certificateFor } from "@caucus/security/testing";
import { gossiped, startAgent } from "./agent.ts";

const ANSWER = '{"index":7,"allowed":true,"user":"u"}';
const COMMAND = { kind: "remove-node", node: "n", ifVersion: 0, reason: "" } as const;
const secret = createSecret();
const certificate = await certificateFor(secret, CLUSTER_SERVER_NAME);

const serving: RequestListener = (_, response) => void response.end(ANSWER);

function refusing(status: number, problem: object, headers: object = {}): RequestListener {
  return (_, response) =>
    void response
      .writeHead(status, { "content-type": "application/problem+json", ...headers })
      .end(JSON.stringify(problem));
}

const joining = refusing(
  503,
  { code: "unavailable", outcome: "not_applied", detail: "it is joining" },
  { "caucus-try-another": "not-applied" },
);

/** Its first `held` connections get no handshake, as behind a crowd. `bodies` are those of its requests. */
async function member(t: TestContext, answer: RequestListener, held = 0) {
  const bodies: string[] = [];
  const sockets: Socket[] = [];
  const tls = createTlsServer(certificate, async (request, response) => {
    if (request.headers.upgrade !== undefined) return void response.writeHead(404).end();
    bodies.push(await text(request));
    answer(request, response);
  });
  const server = createServer((socket) => {
    if (sockets.push(socket.on("error", () => {})) > held) tls.emit("connection", socket);
  }).listen(0, "127.0.0.1");
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  await once(server, "listening");
  return { bodies, port: (server.address() as AddressInfo).port };
}

/** The agent prefers the first port. */
async function usesOf(t: TestContext, ports: readonly number[]) {
  const nodes = ports.map((port, at) => gossiped(at + 1, port, at === 0 ? "live" : "unknown"));
  const agent = createAgent(
    { members: () => nodes, seedCluster: () => ({ kind: "open", cluster: undefined }) },
    await NodeSecurity.create({ ring: [secret.agent] }),
  );
  const { close, url } = await startAgent([], { agent });
  t.after(close);
  const link = new RegistryLink(agent, () => undefined);
  const forward = (path: string, init?: RequestInit) => async () =>
    assert.equal(await (await fetch(url + path, init)).text(), ANSWER);
  const put = { method: "PUT", body: "value" };
  return {
    "a read": forward("/api/kv/a"),
    "a write": forward("/api/kv/a", put),
    "a read of Consul": forward("/v1/kv/a"),
    "a write of Consul": forward("/v1/kv/a", put),
    "a question about a right": () =>
      agent.rights.require({ bearer: "t", socket: new Socket() }, [toHave("cluster:view")]),
    "a question about grants": () => link.grantsOf("t"),
    "a question about the index": () => link.latestIndex(),
    "a write of the registry": () => link.write(COMMAND),
  };
}

const WRITES = ["a write", "a write of Consul", "a write of the registry"] as const;
const QUESTIONS = [
  "a question about a right",
  "a question about grants",
  "a question about the index",
] as const;

describe("H264: an agent", { concurrency: true, timeout: 60_000 }, () => {
  for (const use of ["a read", "a read of Consul", ...WRITES, ...QUESTIONS] as const)
    for (const last of ["dead", "joining"])
      it(`returns to a busy member with ${use} if its last choice is ${last}`, async (t) => {
        const busy = await member(t, serving, 1);
        const [port = 0] = last === "dead" ? await freePorts(1) : [(await member(t, joining)).port];
        await (await usesOf(t, [busy.port, port]))[use]();
        assert.equal(busy.bodies.length, 1);
        if (use === "a write") assert.deepEqual(busy.bodies, ["value"]);
      });

  for (const use of [...QUESTIONS, "a write of the registry"] as const)
    it(`asks an overloaded member again with ${use}`, async (t) => {
      const overloaded = refusing(503, { code: "overloaded", outcome: "not_applied" });
      const only = await member(t, (...call) =>
        (only.bodies.length < 3 ? overloaded : serving)(...call),
      );
      await (await usesOf(t, [only.port]))[use]();
      assert.equal(only.bodies.length, 3);
    });

  const unknown = { outcome: "unknown" };
  const DOUBTS: Record<string, RequestListener> = {
    "cuts the connection": ({ socket }) => void socket.destroy(),
    "is overloaded afterwards": refusing(503, { code: "overloaded", ...unknown }),
    "is unavailable afterwards": refusing(
      503,
      { code: "unavailable", ...unknown },
      { "caucus-try-another": "true" },
    ),
  };
  for (const use of WRITES)
    for (const [name, answer] of Object.entries(DOUBTS))
      it(`does not repeat ${use} at a busy member if another one ${name}`, async (t) => {
        const [busy, doubtful] = [await member(t, serving, 1), await member(t, answer)];
        await assert.rejects((await usesOf(t, [busy.port, doubtful.port]))[use]());
        assert.deepEqual([busy.bodies.length, doubtful.bodies.length], [0, 1]);
      });

  it("does not repeat a write of the registry that gets no answer in time", async (t) => {
    const [silent, other] = [await member(t, () => {}), await member(t, serving)];
    const uses = await usesOf(t, [silent.port, other.port]);
    await assert.rejects(uses["a write of the registry"](), { outcome: "unknown" });
    assert.deepEqual([silent.bodies.length, other.bodies.length], [1, 0]);
  });

  it("passes on the refusal of a joining member if nobody else answers", async (t) => {
    const [dead = 0] = await freePorts(1);
    const uses = await usesOf(t, [(await member(t, joining)).port, dead]);
    for (const use of ["a read", "a write"] as const)
      await assert.rejects(uses[use](), { actual: /it is joining/ });
  });
});
