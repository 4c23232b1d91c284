/** `npm run bench acls`: what many tokens of Consul and a large policy add to a get. */
import { randomUUID } from "node:crypto";
import { ask, type NodeProcess } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { type HttpRequest, runHttpLoad } from "../http-load.ts";
import { medianText } from "../median.ts";
import { printTable } from "../print-table.ts";
import { startCaucusWith } from "../product/caucus-system.ts";
import { readProductOptions } from "../product/product-options.ts";
import { fill, measureCase, warmUp } from "../product/rounds.ts";
import type { System } from "../product/system.ts";

const TOKENS = 10_000;
const RULES = 1_000;
const GETS = {
  operation: "linearizable read",
  connections: 64,
  at: "leader",
  valueBytes: 100,
} as const;

/** Two equal clusters differ by more than the cost, so one member is asked in three ways. */
export async function benchAcls(args: readonly string[]): Promise<void> {
  const { rounds } = readProductOptions(args);
  const system = await startCaucusWith("caucus", { secret: createSecret(), size: 1 });
  try {
    await fill(system, GETS.valueBytes);
    const secrets = await createTokens(system);
    let next = 0;
    const askedWith = (name: string, token: () => string | undefined): System => {
      const linearizableRead = (key: string): HttpRequest => ({
        method: "GET",
        path: `/v1/kv/${key}`,
        token: token(),
      });
      return { ...system, name, requests: { ...system.requests, linearizableRead } };
    };
    const ways = [
      askedWith("a token of Caucus with one grant", () => undefined),
      askedWith("one of those tokens", () => secrets[0]),
      askedWith("another of them for each get", () => secrets[next++ % TOKENS]),
    ];
    await warmUp(ways, GETS.operation);
    const [base, ...others] = (await measureCase(ways, GETS, rounds)).systems;
    printTable(
      ["10,000 tokens with a policy of 1,000 rules", `time of a get ÷ that with ${base?.name}`],
      others.map(({ name, rounds: own }) => [
        name,
        medianText(
          own.map(({ perSecond }, at) => (base?.rounds[at]?.perSecond ?? Number.NaN) / perSecond),
          2,
        ),
      ]),
    );
  } finally {
    await system.stop();
  }
}

async function createTokens({ nodes, processes }: System): Promise<readonly string[]> {
  const json = { name: "acls", roles: ["admin"] };
  const { body } = await ask(processes?.[0] as NodeProcess, "/api/auth/tokens", { json });
  const { token } = body as { token: string };
  const putAll = (path: string, bodies: object[]): Promise<unknown> =>
    runHttpLoad({
      targets: nodes,
      connections: 32,
      durationMs: Number.POSITIVE_INFINITY,
      request: () =>
        bodies.length === 0
          ? undefined
          : { method: "PUT", path, token, body: JSON.stringify(bodies.pop()) },
    });
  const rules = Array.from({ length: RULES }, (_, at) => `key "key-${at}" { policy = "read" }`);
  await putAll("/v1/acl/policy", [{ Name: "large", Rules: rules.join("\n") }]);
  const secrets = Array.from({ length: TOKENS }, () => randomUUID());
  await putAll(
    "/v1/acl/token",
    secrets.map((SecretID) => ({ SecretID, Policies: [{ Name: "large" }] })),
  );
  return secrets;
}
