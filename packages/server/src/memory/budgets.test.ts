import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { MEMORY_MB_MIN, memorySizes, setMemory, setMemoryShare, silentLogger } from "@caucus/base";
import { contextOf, newServer } from "../../test/contexts.ts";
import { createBudgets, type Resources } from "./budgets.ts";
import { Reservation, type Resource } from "./reservation.ts";

const MIB = 1_024 * 1_024;

/** As many of `count` reservations as one connection gets. */
function fill(resource: Resource, size: number, count = 999): Reservation[] {
  const socket = new Socket();
  return Array.from({ length: count }, () => new Reservation(resource, socket)).filter((each) =>
    each.tryHold(size),
  );
}

test("H219: at the least sum, any caller can stream lists", (t) => {
  setMemory(memorySizes(MEMORY_MB_MIN.agent));
  t.after(() => setMemory(memorySizes()));
  const { stranger, user } = createBudgets(10 * MIB, silentLogger);
  assert.equal(fill(user.responses, 4 * MIB).length, 2);
  assert.deepEqual([fill(user.views, 1).length, fill(stranger.views, 1).length], [224, 32]);
});

test("N158: the views of all callers together stay below the limit of a node", () => {
  const { guest, stranger, user } = createBudgets(10 * MIB, silentLogger);
  assert.ok(user.views.max + guest.views.max + stranger.views.max < 1_024);
});

test("H104: a stranger has only its own memory, and a guest borrows at most half of the users'", () => {
  const server = newServer();
  const fill = (standing: "guest" | "stranger" | "user") =>
    Array.from({ length: 64 }, () =>
      Object.assign(contextOf(server), { standing }).reservation("responses"),
    ).filter((each) => each.tryHold(MIB));
  const [stranger, guest, user] = [fill("stranger"), fill("guest"), fill("user")];
  assert.deepEqual([stranger.length, guest.length, user.length], [4, 16 + 4, 16]);
  for (const reservation of guest) reservation.close();
  assert.deepEqual([server.budgets.guest.responses.bytes, fill("user").length], [0, 16]);
});

test("H260: near the limit, large messages go one at a time, and small ones and views as before", async (t) => {
  t.after(() => setMemoryShare(1));
  const { agent, user } = createBudgets(10 * MIB, silentLogger);
  setMemoryShare(1 / 16);
  assert.equal(fill(agent.responses, MIB).length, 4);
  setMemoryShare(0);
  const large = { requests: MIB, responses: MIB, events: MIB, records: MIB, slots: 1 };
  for (const [use, size] of Object.entries(large) as [keyof Resources, number][]) {
    const held = fill(user[use], size);
    assert.equal(held.length, 1, use);
    const next = new Reservation(user[use], new Socket()).hold(size);
    assert.equal(user[use].waiting, 1);
    held[0]?.close();
    await next;
  }
  for (const use of ["requests", "responses", "events"] as const)
    assert.equal(fill(user[use], 64 * 1_024, 8).length, 8, use);
  assert.equal(fill(user.views, 1, 8).length, 8);
});

test("H29: a response that turns out far larger than its reservation waits again, and holds nothing meanwhile", async () => {
  const server = newServer();
  const { responses } = server.budgets.user;
  const crowd = Array.from({ length: 16 }, () => contextOf(server));
  for (const context of crowd) assert.equal(context.hold(2 * MIB), undefined);
  assert.equal(crowd[0]?.hold(2.1 * MIB), undefined);
  const grown = crowd.map(async (context) => {
    await context.hold(12 * MIB);
    assert.ok(responses.bytes <= 32 * MIB && responses.bytes % (12 * MIB) === 0);
    context.close();
  });
  await Promise.all(grown);
});
