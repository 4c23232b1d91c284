import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { MEMORY_MB_MIN, memorySizes, setMemory, setMemoryShare, silentLogger } from "@caucus/base";
import { createBudgets, VIEW_BYTES } from "./budgets.ts";
import { Reservation } from "./reservation.ts";

const MIB = 1_024 * 1_024;

test("H219: at the least sum, any caller can join a revision, and stream lists", (t) => {
  setMemory(memorySizes(MEMORY_MB_MIN.agent));
  t.after(() => setMemory(memorySizes()));
  const budgets = createBudgets(10 * MIB, silentLogger);
  const socket = new Socket();
  const hold = (): boolean => new Reservation(budgets.answers, socket).tryHold(4 * MIB);
  assert.deepEqual([hold(), hold(), hold()], [true, true, false]);
  for (const { events } of Object.values(budgets.of)) {
    for (const bytes of [24 * MIB, 8 * MIB]) assert.equal(events.take(socket, bytes), undefined);
  }
  const viewsOf = ({ views }: typeof budgets.of.user) =>
    Array.from({ length: 999 }).filter(() => new Reservation(views, socket).tryHold(VIEW_BYTES))
      .length;
  assert.deepEqual([budgets.of.user, budgets.of.stranger].map(viewsOf), [224, 32]);
});

test("N158: the views of all callers together stay below the limit of a node", () => {
  const { of } = createBudgets(10 * MIB, silentLogger);
  const views = Object.values(of).reduce((sum, each) => sum + each.views.bytesMax / VIEW_BYTES, 0);
  assert.ok(views < 1_024, `${views}`);
});

test("H104: a stranger has only its own memory, and a guest borrows at most half of the users'", () => {
  const { of } = createBudgets(10 * MIB, silentLogger);
  const socket = new Socket();
  const fill = (standing: keyof typeof of) =>
    Array.from({ length: 64 }, () => new Reservation(of[standing].answers, socket)).filter((each) =>
      each.tryHold(MIB),
    );
  const [stranger, guest, user] = [fill("stranger"), fill("guest"), fill("user")];
  assert.deepEqual([stranger.length, guest.length, user.length], [4, 16 + 4, 16]);
  for (const reservation of guest) reservation.close();
  assert.deepEqual([of.guest.answers.bytes, fill("user").length], [0, 16]);
});

test("H260: near the limit, large messages go one at a time, and small ones and views as before", async (t) => {
  t.after(() => setMemoryShare(1));
  const { user } = createBudgets(10 * MIB, silentLogger).of;
  const socket = new Socket();
  const fill = (use: keyof typeof user, bytes: number): Reservation[] =>
    Array.from({ length: 8 }, () => new Reservation(user[use], socket)).filter((each) =>
      each.tryHold(bytes),
    );
  setMemoryShare(1 / 16);
  assert.equal(fill("feeds", MIB).length, 4);
  setMemoryShare(0);
  for (const use of ["requests", "answers", "slots"] as const) {
    const held = fill(use, MIB);
    assert.equal(held.length, 1, use);
    const next = new Reservation(user[use], socket).hold(MIB);
    assert.equal(user[use].waiting, 1);
    held[0]?.close();
    await next;
  }
  for (const use of ["requests", "answers", "views"] as const)
    assert.equal(fill(use, VIEW_BYTES).length, 8, use);
  assert.equal(fill("events", 3 * MIB).length, 8, "a revision can be joined");
});
