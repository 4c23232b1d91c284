/** `npm run bench -- secured`: what security costs. It takes the options of the comparison with etcd. */
import { Agent } from "node:https";
import { assert, encodeUtf8 } from "@caucus/base";
import { authorize, requiredPermissions } from "@caucus/kv";
import { CheckedCaller } from "@caucus/node";
import { MemoryKeyValues } from "@caucus/node/testing";
import { createToken, parseToken } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";
import { type HttpTarget, runHttpLoad } from "../http-load.ts";
import { medianOf } from "../median.ts";
import { CAUCUS_REQUESTS, startCaucus, startSecuredCaucus } from "../product/caucus-system.ts";
import { compareSystems, startEtcdIfInstalled } from "../product/product-bench.ts";
import { readProductOptions } from "../product/product-options.ts";
import { measureReadCosts } from "./read-costs.ts";

const FLOOD_ROUNDS = 7;
const CALLS = 100_000;

export async function benchSecured(args: readonly string[]): Promise<void> {
  const options = readProductOptions(args);
  await compareSystems(options, async () => [
    await startSecuredCaucus("secured"),
    await startCaucus("plain"),
    ...(await startEtcdIfInstalled()),
  ]);
  await measureReadCosts(options.rounds);
  await measureChecks();
  await measureFlood();
}

async function measureChecks(): Promise<void> {
  const { access } = new MemoryKeyValues();
  const { hash, id, text } = createToken();
  const fields = {
    label: "bench",
    roles: ["writer"],
    isInvitation: false,
    createdAtMs: 0,
    expiresAtMs: 0,
    usedAtMs: 0,
  };
  await access.writeAsMember({
    kind: "put-auth-record",
    record: { kind: "token", name: id, hash, ...fields },
  });
  const principal = { kind: "token", id } as const;
  const authenticating = microsOf(() => {
    const token = parseToken(text);
    assert(token !== undefined, "the token can be read");
    return new CheckedCaller(
      access,
      { principal: { kind: "token", id: token.id }, tokenHash: token.hash },
      () => {},
    ).hasAtOnce([]);
  });
  const [view, key] = [access.view(), encodeUtf8("key-123")];
  const authorizing = microsOf(
    () =>
      authorize(view, principal, requiredPermissions({ kind: "put", key, value: key })) ===
      undefined,
  );
  console.log(
    `\nAuthenticating a token takes ${authenticating} µs. Authorizing a put takes ${authorizing} µs, at the edge and on each member.`,
  );
}

function microsOf(isAllowed: () => boolean): string {
  const rounds = Array.from({ length: 9 }, () => {
    const beganMs = performance.now();
    for (let call = 0; call < CALLS; call++) assert(isAllowed(), "the token is allowed");
    return ((performance.now() - beganMs) * 1_000) / CALLS;
  });
  return medianOf(rounds).toFixed(2);
}

/** What 1,000 bad tokens a second from the same address do to reads with a good one. */
async function measureFlood(): Promise<void> {
  const system = await startSecuredCaucus("secured");
  const [target] = system.nodes as readonly HttpTarget[] as [HttpTarget];
  const agent = new Agent({ ca: target.ca, keepAlive: true, maxSockets: 64 });
  const statuses = new Map<number, number>();
  const guess = (): void => {
    const headers = { authorization: `Bearer ${createToken().text}` };
    void requestHttps(`https://${target.host}:${target.port}/api/read/a`, { agent, headers }).then(
      ({ status }) => statuses.set(status, (statuses.get(status) ?? 0) + 1),
      () => {},
    );
  };
  const load = {
    targets: [target],
    connections: 16,
    durationMs: 1_500,
    request: () => CAUCUS_REQUESTS.linearizableRead("a"),
  };
  const ratios: number[] = [];
  for (let round = 0; round < FLOOD_ROUNDS; round++) {
    const quiet = await runHttpLoad(load);
    let dueMs = performance.now();
    const timer = setInterval(() => {
      for (; dueMs < performance.now(); dueMs++) guess();
    }, 1);
    ratios.push((await runHttpLoad(load)).p99Ms / quiet.p99Ms);
    clearInterval(timer);
  }
  agent.destroy();
  await system.stop();
  const answers = [...statuses].map(([status, count]) => `${count} × ${status}`).join(", ");
  console.log(
    `\nBeside 1,000 bad tokens a second (${answers}), the p99 of good reads is × ${medianOf(ratios).toFixed(2)}.`,
  );
}
