import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEnvelope, type Command, encodeEnvelope, PendingState } from "@caucus/kv";
import { replyError } from "../api/refusals.ts";
import { Deadlines } from "../runtime/deadlines.ts";
import { historyAdviserOf } from "./history-advice.ts";

const MIB: number = 2 ** 20;
const LEVEL = { level: 3, members: ["a"] };
const REFUSAL = replyError({ kind: "refused", reason: "disk-full" });

/** Of a node whose history has 2 MiB. */
function adviserWith(diskBytes: (() => Promise<number>) | undefined) {
  const state = new PendingState({ get: () => undefined, scan: () => [] });
  const put: Command = { kind: "put", key: Uint8Array.of(1), value: new Uint8Array(MIB) };
  const commands: readonly Command[] = [
    { kind: "report-state-level", ...LEVEL },
    { kind: "raise-state-level", ...LEVEL },
  ];
  for (const command of [...commands, put, put, put])
    applyEnvelope(state, encodeEnvelope({ command, session: undefined }));
  const deadlines = new Deadlines(0);
  const clock = { monotonicMs: () => 0, wallMs: () => 0 };
  const meter = diskBytes && { diskBytes, reusableBytes: () => 0 };
  return { deadlines, explain: historyAdviserOf({ clock, deadlines, meter, state }) };
}

test("N342: refusals name a history that is most of the data, and share one measurement", async () => {
  let measurements = 0;
  const { explain } = adviserWith(async () => ++measurements * 4 * MIB);
  for (let count = 0; count < 3; count++) {
    const { code, message, outcome } = await explain(REFUSAL);
    assert.deepEqual([code, outcome], ["disk_full", "not_applied"]);
    assert.match(message, /majority; the history takes 2 MiB: "caucus kv compact 4" .*otherwise/);
  }
  assert.equal(measurements, 1);
});

test("N342: a refusal stays as it is if keys fill the disk, or the database can't be measured", async () => {
  const failing = (): Promise<number> => Promise.reject(new Error("EMFILE"));
  for (const diskBytes of [async () => 50 * MIB, failing, undefined])
    assert.equal((await adviserWith(diskBytes).explain(REFUSAL)).message, REFUSAL.message);
  const { deadlines, explain } = adviserWith(() => new Promise(() => {}));
  const hanging = explain(REFUSAL);
  deadlines.advance(1_000);
  assert.equal(await hanging, REFUSAL);
});
