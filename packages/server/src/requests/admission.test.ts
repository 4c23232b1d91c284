import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import type { NodeInspection } from "@caucus/node";
import { ClientCounts } from "../admission/call-slots.ts";
import { Ticket } from "../admission/ticket.ts";
import { Server } from "../server.ts";
import type { Applicant } from "./admission.ts";

const service = { status: () => ({ state: "gossip-only" }) } as NodeInspection;

/** Has a request admitted, and notes the steps that it passes. */
function apply(server: Server, remoteAddress: string, own: Partial<Applicant> = {}) {
  const request = { isOpen: true, steps: [] as string[] };
  const note = (step: string): undefined => void request.steps.push(step);
  server.admission.admit({
    ticket: new Ticket({ remoteAddress } as Socket, request),
    isProbe: false,
    rateLimit: undefined,
    screen: () => note("guards") ?? true,
    tellRate: () => note("rate"),
    authenticate: async () => note("credential") ?? ("user" as const),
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
  const server = new Server({ service });
  const rateLimit = { max: 1, windowMs: 60_000 };
  const gone = Object.assign(apply(server, "a"), { isOpen: false });
  const others = [{ rateLimit }, { rateLimit }, { takeSlot: () => "full" }].map((own) =>
    apply(server, "a", own),
  );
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

test("H28: only so many calls wait for admission, and one address can't keep out the others", async () => {
  const server = new Server({ service });
  const backlog = new ClientCounts(8);
  const calls = [..."aaaaaaaabc"].map((address) => apply(server, address, { backlog }));
  await settle(server);
  assert.deepEqual(
    calls.map(({ steps }) => steps.at(-1)),
    [...Array(7).fill("served"), "overloaded", "served", "overloaded"],
  );
  assert.equal(backlog.total, 0);
});
