/** What autopilot needs besides the membership policy: where members are, and whether a slow leader hands over. */
import {
  MEMBER_KEY_BYTES_MAX,
  type Placement,
  type SetHandOver,
  type SetPlacement,
} from "../model/command.ts";
import { HAND_OVER_KEY, PLACEMENTS_KEY } from "../model/key-layout.ts";
import { STATE_LEVEL } from "../model/state-level.ts";
import type { PointReader } from "../model/state-store.ts";
import { BOOLEAN, mapOf, recordCodec, struct, textField } from "../wire/field-codec.ts";
import { TO_BE_MEMBER, toHave } from "./auth/required-permission.ts";
import { type CommandFamily, done } from "./command-type.ts";
import { utf8Bytes } from "./validate-fields.ts";

/** More than any cluster has members. The oldest are dropped, and a running member reports again. */
const PLACEMENTS_MAX = 256;

const MEMBER = textField(MEMBER_KEY_BYTES_MAX);
const PLACEMENT = { zone: textField(), isStandby: BOOLEAN };
const PLACEMENTS_RECORD = recordCodec("placements", mapOf(MEMBER, struct<Placement>(PLACEMENT)));
const HAND_OVER_RECORD = recordCodec("hand-over", BOOLEAN);

export const AUTOPILOT_COMMANDS: CommandFamily<SetPlacement | SetHandOver> = {
  "set-placement": {
    number: 61,
    level: STATE_LEVEL.zones,
    isStandalone: true,
    fields: { member: MEMBER, ...PLACEMENT },
    problem: ({ member, zone }) =>
      utf8Bytes(member) > MEMBER_KEY_BYTES_MAX
        ? `member must have at most ${MEMBER_KEY_BYTES_MAX} bytes`
        : zoneProblem(zone),
    permissions: () => [TO_BE_MEMBER],
    needsDiskSpace: false,
    execute(state, counters, { isStandby, member, zone }) {
      const all = [...readPlacements(state)].filter(([key]) => key !== member);
      if (zone !== "" || isStandby) all.push([member, { zone, isStandby }]);
      state.put(PLACEMENTS_KEY, PLACEMENTS_RECORD.encode(new Map(all.slice(-PLACEMENTS_MAX))));
      return done(counters, 1);
    },
  },
  "set-hand-over": {
    number: 62,
    level: STATE_LEVEL.zones,
    isStandalone: true,
    fields: { isOn: BOOLEAN },
    problem: () => undefined,
    permissions: () => [toHave("cluster:operate")],
    needsDiskSpace: false,
    execute(state, counters, { isOn }) {
      state.put(HAND_OVER_KEY, HAND_OVER_RECORD.encode(isOn));
      return done(counters, 1);
    },
  },
};

/** The empty text stands for no zone. */
export function zoneProblem(zone: string): string | undefined {
  if (/^[\w.:/-]{0,64}$/.test(zone)) return undefined;
  return `zone must have 1 to 64 letters, digits and _.:/-, not ${JSON.stringify(zone.slice(0, 80))}`;
}

/** By the keys of members, also of former ones. One without a zone that is no standby is left out. */
export function readPlacements(reader: PointReader): ReadonlyMap<string, Placement> {
  const bytes = reader.get(PLACEMENTS_KEY);
  return bytes === undefined ? new Map() : PLACEMENTS_RECORD.decode(bytes);
}

export function readHandOver(reader: PointReader): boolean {
  const bytes = reader.get(HAND_OVER_KEY);
  return bytes === undefined || HAND_OVER_RECORD.decode(bytes);
}
