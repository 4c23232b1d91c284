import { CaucusError } from "@caucus/base";
import { copyBytes } from "../core/given-bytes.ts";

/** Defines an application's state: one immutable value, which each command replaces. */
export interface StateRules<State, Result> {
  readonly initial: State;
  /** Must depend only on its arguments, because every member computes it separately. */
  apply(state: State, command: Uint8Array): { readonly state: State; readonly result: Result };
  /** Encodes the state for members that are too far behind to be sent every command. */
  encode(state: State): Uint8Array;
  /** Must throw for bytes that `encode` can't have produced. */
  decode(bytes: Uint8Array): State;
}

/** The same rules, but they share no bytes with Raft, and throw where they would lose the state unnoticed. */
export function checkedRules<State, Result>(
  rules: StateRules<State, Result>,
): StateRules<State, Result> {
  return {
    initial: rules.initial,
    apply(state, command) {
      const applied = settled("apply", rules.apply(state, command));
      if ("state" in Object(applied) || "result" in Object(applied)) return applied;
      throw new CaucusError("invalid_argument", "rules.apply must return { state, result }");
    },
    encode: (state) => copyBytes("the result of rules.encode", rules.encode(state)),
    decode: (bytes) => settled("decode", rules.decode(new Uint8Array(bytes))),
  };
}

function settled<Value>(rule: string, value: Value): Value {
  if (!(value instanceof Promise)) return value;
  throw new CaucusError(
    "invalid_argument",
    `rules.${rule} must be synchronous, not return a promise`,
  );
}
