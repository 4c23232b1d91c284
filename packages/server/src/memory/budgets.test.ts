import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import { createBudgets } from "./budgets.ts";
import { Reservation } from "./reservation.ts";

const MIB = 1_024 * 1_024;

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
