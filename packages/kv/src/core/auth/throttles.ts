/** The callers that an operator has slowed down. The state only lists them; each member paces their calls. */
import type { SetThrottle } from "../../model/command.ts";
import { THROTTLES_KEY } from "../../model/key-layout.ts";
import { NAME_BYTES_MAX } from "../../model/rights.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { PointReader } from "../../model/state-store.ts";
import { listOf, recordCodec, struct, textField, VARINT } from "../../wire/field-codec.ts";
import { type CommandFamily, done, refused } from "../command-type.ts";
import { numberProblem, utf8Bytes } from "../validate-fields.ts";
import { toHave } from "./required-permission.ts";

export type Throttle = Omit<SetThrottle, "kind">;

const THROTTLES_MAX = 256;
/** The name of a user is that of its principal, after a prefix such as `cert:`. */
const CALLER_BYTES_MAX = NAME_BYTES_MAX + 8;

const FIELDS = { caller: textField(CALLER_BYTES_MAX), callsPerSecond: VARINT };
const RECORD = recordCodec("throttles", listOf(struct<Throttle>(FIELDS)));

export const THROTTLE_COMMANDS: CommandFamily<SetThrottle> = {
  "set-throttle": {
    number: 60,
    level: STATE_LEVEL.throttles,
    isStandalone: true,
    fields: FIELDS,
    problem: ({ caller, callsPerSecond }) =>
      utf8Bytes(caller) > CALLER_BYTES_MAX
        ? `caller must have at most ${CALLER_BYTES_MAX} bytes`
        : numberProblem("callsPerSecond", callsPerSecond, 0),
    permissions: () => [toHave("cluster:operate")],
    needsDiskSpace: false,
    execute(state, counters, { caller, callsPerSecond }) {
      const others = readThrottles(state).filter((each) => each.caller !== caller);
      const all = callsPerSecond === 0 ? others : [...others, { caller, callsPerSecond }];
      if (all.length > THROTTLES_MAX)
        return refused(counters, "invalid", `at most ${THROTTLES_MAX} callers can be throttled`);
      state.put(THROTTLES_KEY, RECORD.encode(all));
      return done(counters, 1);
    },
  },
};

/** @throws DecodeError */
export function readThrottles(reader: PointReader): readonly Throttle[] {
  const bytes = reader.get(THROTTLES_KEY);
  return bytes === undefined ? [] : RECORD.decode(bytes);
}
