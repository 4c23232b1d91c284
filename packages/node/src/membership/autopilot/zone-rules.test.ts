import assert from "node:assert/strict";
import { test } from "node:test";
import { FIVE_MEMBERS, stateOf } from "../../../test/autopilot-states.ts";
import { Spread } from "./zone-rules.ts";

test("no zone is said to be dispensable while the old voters still count", () => {
  const [one, two, three, four] = FIVE_MEMBERS;
  const placements = new Map(
    [one, two, three, four].map(({ key }, at) => [
      key,
      { zone: "abca".charAt(at), isStandby: false },
    ]),
  );
  const state = stateOf([one, two, three], [four], { placements });
  const configuration = { ...state.configuration, outgoing: [one.key, two.key, four.key] };
  assert.match(new Spread(state, 1_000).verdict(), /survives the loss of any one zone/);
  for (const changing of [{ configuration }, { isSettled: false }])
    assert.match(new Spread({ ...state, ...changing }, 1_000).verdict(), /not yet known/);
});
