import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { MEMORY_MB_MIN, memorySizes, setMemory, silentLogger } from "@caucus/base";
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
