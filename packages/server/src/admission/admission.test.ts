import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import { type Caller, createAgentService } from "@caucus/node";
import { contextOf } from "../../test/contexts.ts";
import type { RouteReply } from "../http/exchange.ts";
import { CallPlaces } from "../limits/call-places.ts";
import { Server } from "../server.ts";
import type { Applicant } from "./admission.ts";

const service = createAgentService({ apiAddress: "h:1", version: "0" });

const ignored = { header: () => ignored } as never as RouteReply;
const secured = () => new Server({ service, security: {} as never });

/** Has a request admitted, and notes the steps that it passes. */
function apply(
  server: Server,
  wanted: Parameters<typeof contextOf>[1],
  own: Partial<Applicant> = {},
) {
  const request = { context: contextOf(server, wanted), steps: [] as string[] };
  const note = (step: string): undefined => void request.steps.push(step);
  server.admission.admit({
    context: request.context,
    screen: () => note("guards") ?? true,
    reply: { header: () => note("rate") ?? ignored },
    authenticate: async () => note("credential") ?? ({} as Caller),
    takeSlot: () => note("slot"),
    serve: () => note("served"),
    refuse: (thrown) => note(CaucusError.from(thrown).code),
    ...own,
  });
  return request;
}

async function settle({ config }: Server): Promise<void> {
  do await nextTurn();
  while (config.slices.waiting > 0);
}

test("H28: a request passes guards, rate, credential and slot, until one refuses it or its client goes", async () => {
  const server = secured();
  const rateLimit = { max: 1, windowMs: 60_000 };
  const gone = apply(server, {});
  gone.context.close();
  const others = [
    apply(server, { rateLimit }),
    apply(server, { rateLimit }),
    apply(server, {}, { takeSlot: () => "full" }),
  ];
  await settle(server);
  assert.deepEqual(
    [gone, ...others].map(({ steps }) => steps.join(" ")),
    [
      "guards credential",
      "guards rate credential slot served",
      "guards rate rate_limited",
      "guards credential overloaded",
    ],
  );
});

test("H28, H262: only so many calls wait for admission, and one address can't keep out the others, or its agent", async () => {
  const server = secured();
  const backlog = new CallPlaces(32);
  const calls = [..."a".repeat(36), ..."bbbbcd"].map((address) =>
    apply(server, { address }, { backlog }),
  );
  calls.push(apply(server, { address: "a", access: "registry:node" }, { backlog }));
  await settle(server);
  assert.deepEqual(
    calls.map(({ steps }) => steps.at(-1)),
    // Each call has its own connection, and so can use the reserve of 8.
    [
      ...Array(28 + 7).fill("served"),
      "overloaded",
      ...Array(5).fill("served"),
      "overloaded",
      "served",
    ],
  );
  assert.equal(backlog.total, 0);
});
