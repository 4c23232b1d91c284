import assert from "node:assert/strict";
import { applyEnvelope } from "../src/core/apply.ts";
import { encodeEnvelope } from "../src/core/command-codec.ts";
import type { PendingState } from "../src/core/pending-state.ts";
import type { Command } from "../src/model/command.ts";
import type { CommandResult } from "../src/model/result.ts";

/** Applies a command without a session, as its own entry. */
export function apply(state: PendingState, command: Command): CommandResult {
  const outcome = applyEnvelope(state, encodeEnvelope({ command, session: undefined }));
  assert.ok(outcome.kind === "applied", outcome.kind);
  return outcome.result;
}
