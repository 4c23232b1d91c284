/** The commands that record the addresses of nodes, and the policy for automatic membership. */

import { DecodeError } from "@caucus/base";
import {
  NODE_ADDRESS_BYTES_MAX,
  NODES_MAX,
  OPERATIONS_MAX,
  type SetMembershipPolicy,
  type SetNode,
} from "../model/command.ts";
import { MEMBERSHIP_KEY, nodeKey } from "../model/key-layout.ts";
import { compareBytes } from "../model/key-range.ts";
import { STATE_LEVEL } from "../model/state-level.ts";
import type { MembershipPolicy, StateCounters } from "../model/state-records.ts";
import type { PointReader } from "../model/state-store.ts";
import { type Field, listOf, textField, VARINT } from "../wire/field-codec.ts";
import { MEMBERSHIP_RECORD, NODE_RECORD } from "../wire/state-codec.ts";
import { toHave } from "./auth/required-permission.ts";
import { type CommandFamily, done, type Executed, refused } from "./command-type.ts";
import type { PendingState } from "./pending-state.ts";
import { firstOf, numberProblem, utf8Bytes } from "./validate-fields.ts";

/** Maximum number of labels that can be paused at the same time. */
export const PAUSED_LABELS_MAX = 4096;

const NO_POLICY: MembershipPolicy = { automatic: false, paused: [] };

/** Stands for an undefined `automatic`, in a byte that is otherwise a boolean. */
const UNCHANGED = 2;
const AUTOMATIC: Field<boolean | undefined> = {
  write: (writer, automatic) => writer.u8(automatic === undefined ? UNCHANGED : Number(automatic)),
  read(reader) {
    const number = reader.u8();
    if (number > UNCHANGED) throw new DecodeError(`automatic must be 0 to 2, not ${number}`);
    return number === UNCHANGED ? undefined : number === 1;
  },
};

export const MEMBERSHIP_COMMANDS: CommandFamily<SetNode | SetMembershipPolicy> = {
  "set-node": {
    number: 8,
    level: STATE_LEVEL.first,
    fields: { label: VARINT, address: textField(NODE_ADDRESS_BYTES_MAX) },
    problem: ({ address, label }) => numberProblem("label", label, 1) ?? addressProblem(address),
    permissions: () => [toHave("cluster:operate")],
    needsDiskSpace: false,
    execute: setNode,
  },
  "set-membership-policy": {
    number: 10,
    level: STATE_LEVEL.first,
    fields: { automatic: AUTOMATIC, pause: listOf(VARINT), readmit: listOf(VARINT) },
    problem({ pause, readmit }) {
      const problem = labelsProblem("pause", pause) ?? labelsProblem("readmit", readmit);
      if (problem !== undefined) return problem;
      const both = pause.find((label) => readmit.includes(label));
      return both === undefined ? undefined : `label ${both} can't be in both pause and readmit`;
    },
    permissions: () => [toHave("cluster:operate")],
    needsDiskSpace: false,
    execute: setMembershipPolicy,
  },
};

/**
 * Returns the membership policy. Until one is set, automatic membership is off and no label is
 * paused.
 * @throws DecodeError if the record is damaged
 */
export function readMembershipPolicy(reader: PointReader): MembershipPolicy {
  const bytes = reader.get(MEMBERSHIP_KEY);
  return bytes === undefined ? NO_POLICY : MEMBERSHIP_RECORD.decode(bytes);
}

/**
 * K26: a change of policy does not raise the revision, because it concerns the
 * cluster and not its data.
 */
function setMembershipPolicy(
  state: PendingState,
  counters: StateCounters,
  command: SetMembershipPolicy,
): Executed {
  const before = readMembershipPolicy(state);
  const paused = new Set([...before.paused, ...command.pause]);
  for (const label of command.readmit) paused.delete(label);
  if (paused.size > PAUSED_LABELS_MAX) {
    const message = `more than ${PAUSED_LABELS_MAX} labels would be paused, allowed are ${PAUSED_LABELS_MAX}`;
    return refused(counters, "too-many-keys", message);
  }
  const after: MembershipPolicy = {
    automatic: command.automatic ?? before.automatic,
    paused: [...paused].sort((a, b) => a - b),
  };
  const changed = after.automatic !== before.automatic || !sameLabels(after, before);
  if (changed) state.put(MEMBERSHIP_KEY, MEMBERSHIP_RECORD.encode(after));
  return done(counters, changed ? 1 : 0);
}

function sameLabels(left: MembershipPolicy, right: MembershipPolicy): boolean {
  return (
    left.paused.length === right.paused.length &&
    left.paused.every((label, place) => label === right.paused[place])
  );
}

function setNode(state: PendingState, counters: StateCounters, command: SetNode): Executed {
  const key = nodeKey(command.label);
  const stored = state.get(key);
  const bytes = NODE_RECORD.encode(command.address);
  if (stored !== undefined && compareBytes(stored, bytes) === 0) return done(counters, 1);
  if (stored === undefined && counters.nodes >= NODES_MAX) {
    const message = `${counters.nodes} nodes are recorded, allowed are ${NODES_MAX}`;
    return refused(counters, "too-many-keys", message);
  }
  state.put(key, bytes);
  const nodes = stored === undefined ? counters.nodes + 1 : counters.nodes;
  // Below state level 3, this makes a revision.
  const revision = counters.level < STATE_LEVEL.history ? counters.revision + 1 : counters.revision;
  return done({ ...counters, nodes, revision }, 1);
}

function addressProblem(address: string): string | undefined {
  const bytes = utf8Bytes(address);
  if (bytes > 0 && bytes <= NODE_ADDRESS_BYTES_MAX) return undefined;
  return `address must have 1 to ${NODE_ADDRESS_BYTES_MAX} bytes, not ${bytes}`;
}

function labelsProblem(field: string, labels: readonly number[]): string | undefined {
  if (labels.length > OPERATIONS_MAX) {
    return `${field} must have at most ${OPERATIONS_MAX} labels, not ${labels.length}`;
  }
  return firstOf(labels.map((label, place) => numberProblem(`${field}[${place}]`, label, 1)));
}
