import { CaucusError } from "@caucus/base";
import type { KeyValues, TaskOptions } from "../api/kv-service.ts";
import type { ReadTask } from "../runtime/readers.ts";

/** Calls `KeyValues.runTask`, which a service that was written against a release lacks. */
export function runTask<Input, Result>(
  keyValues: KeyValues,
  task: ReadTask<Input, Result>,
  input: Input,
  options: TaskOptions,
): Promise<Result> {
  if (keyValues.runTask !== undefined) return keyValues.runTask(task, input, options);
  throw new CaucusError("unavailable", "only a member can answer this");
}
