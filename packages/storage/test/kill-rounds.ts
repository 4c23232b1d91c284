import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { EngineName } from "@caucus/storage";
import {
  type ProgramLine,
  startProgram,
  temporaryDirectory,
  WRITER_PROGRAM,
} from "./child-process.ts";

/**
 * Maximum time from opening the storage to the kill, in ms. Some kills come before the first batch,
 * but most come between batches.
 */
const LIFETIME_MS_MAX = 120;
/**
 * Maximum number of acknowledged entries that batches in flight may have replaced: 4 batches
 * with up to 4 entries each.
 */
const REPLACED_MAX = 16;

/** Kills a writing program again and again, and checks what is left. Returns a summary. */
export async function killRounds(engine: EngineName, kills: number): Promise<string> {
  const directory = await temporaryDirectory();
  let acked = { lastIndex: 0, term: 0 };
  let acknowledgements = 0;
  try {
    for (let kill = 0; kill < kills; kill++) {
      const program = startProgram(process.execPath, [WRITER_PROGRAM, directory.path, engine]);
      try {
        // When it opens the storage, the program checks the whole log and the state. It prints
        // `failed` if anything is wrong.
        const opened = await program.line(({ kind }) => kind === "opened" || kind === "failed");
        assertHolds(opened, acked);
        await sleep(Math.random() * LIFETIME_MS_MAX);
      } finally {
        program.kill("SIGKILL");
        await program.ended;
      }
      for (const line of program.lines) {
        assert.notEqual(line.kind, "poisoned");
        if (line.kind !== "acked") continue;
        acked = line;
        acknowledgements += 1;
      }
    }
    assert.ok(acknowledgements > kills, `only ${acknowledgements} batches were acknowledged`);
    return `${acknowledgements} batches acknowledged, the last index is ${acked.lastIndex}`;
  } finally {
    await directory.remove();
  }
}

function assertHolds(opened: ProgramLine, acked: { lastIndex: number; term: number }): void {
  assert.ok(opened.kind === "opened", JSON.stringify(opened));
  const { lastIndex, term } = opened;
  const behind = `acknowledged ${JSON.stringify(acked)}, found ${JSON.stringify(opened)}`;
  assert.ok(term >= acked.term, behind);
  // A higher term comes from a batch in flight, which may have replaced the newest entries.
  const floor = term > acked.term ? acked.lastIndex - REPLACED_MAX : acked.lastIndex;
  assert.ok(lastIndex >= floor, behind);
}
