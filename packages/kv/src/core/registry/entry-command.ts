/** K133: a node, an instance and checks in one entry. Each part is judged like the command for it alone. */
import type { Steps } from "@caucus/base";
import { OPERATIONS_MAX } from "../../model/command.ts";
import type {
  ClaimNode,
  RegisterEntry,
  RegisterInstance,
  SetCheck,
} from "../../model/registry-command.ts";
import { foldCase } from "../../model/registry-record.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { StateCounters } from "../../model/state-records.ts";
import { listOf, optional, readListCount, struct } from "../../wire/field-codec.ts";
import { CHECK, PAIRS, REGISTRATION, TEXT } from "../../wire/registry-codec.ts";
import { type CommandFamily, type CommandType, type Executed, refused } from "../command-type.ts";
import { PendingState } from "../pending-state.ts";
import { firstOf } from "../validate-fields.ts";
import { INSTANCE_COMMANDS, readSubject, register, setChecks } from "./instance-commands.ts";
import { claim, NODE_COMMANDS } from "./node-commands.ts";
import { RegistryChanges } from "./registry-changes.ts";
import { quoted } from "./validate-registry.ts";

type Part = ClaimNode | RegisterInstance | SetCheck;
type Given<Name extends keyof RegisterEntry> = NonNullable<RegisterEntry[Name]>;

const TYPES = { ...NODE_COMMANDS, ...INSTANCE_COMMANDS };

export const ENTRY_COMMANDS: CommandFamily<RegisterEntry> = {
  "register-entry": {
    number: 54,
    level: STATE_LEVEL.registryEntries,
    isStandalone: true,
    fields: {
      node: TEXT,
      external: optional(struct<Given<"external">>({ address: TEXT, meta: PAIRS })),
      instance: optional(struct<Given<"instance">>({ registration: REGISTRATION, replaces: TEXT })),
      checks: listOf(
        struct<Given<"checks">[number]>({ id: TEXT, service: TEXT, check: CHECK }),
        readListCount,
      ),
    },
    problem(command, level) {
      const { length } = command.checks;
      if (length > OPERATIONS_MAX)
        return `there must be at most ${OPERATIONS_MAX} checks, not ${length}`;
      const parts = partsOf(command);
      if (parts.length === 0) return "there must be a node, an instance or a check";
      return firstOf(parts.map((part) => typeOf(part).problem(part, level)));
    },
    // The claim takes the right to the node, whose spelling the state may not know yet.
    permissions: (command) =>
      partsOf(command)
        .filter(
          (part) =>
            command.external === undefined || part.kind !== "set-check" || part.service !== "",
        )
        .flatMap((part) => typeOf(part).permissions(part)),
    needsDiskSpace: ({ checks, instance }) => instance !== undefined || checks.length > 0,
    execute,
  },
};

function typeOf({ kind }: Part): CommandType<Part> {
  return TYPES[kind] as CommandType<Part>;
}

function partsOf({ checks, external, instance, node: spelled }: RegisterEntry): Part[] {
  const node = foldCase(spelled);
  const gossipName = spelled === node ? "" : spelled;
  const parts: Part[] = [];
  if (external !== undefined) {
    const { address, meta } = external;
    const definition = { name: node, address, meta, gossipName, session: "", owner: "" };
    parts.push({ kind: "claim-node", definition, ifVersion: 0 });
  }
  if (instance !== undefined) {
    const { registration, replaces } = instance;
    parts.push({ kind: "register-instance", node, registration, replaces, keepsChecks: true });
  }
  for (const { check, id, service } of checks)
    parts.push({ kind: "set-check", node, id, service, checkId: check.id, check });
  return parts;
}

/** The parts work on a draft, because a later one may be refused. */
function* execute(
  state: PendingState,
  counters: StateCounters,
  command: RegisterEntry,
): Steps<Executed> {
  const draft = new PendingState(state);
  const changes = new RegistryChanges(draft, counters);
  // K204: the checks of one instance or node are one change.
  const isJoined = counters.level >= STATE_LEVEL.datedChecks;
  const groups = Map.groupBy(partsOf(command), (part) =>
    isJoined && part.kind === "set-check" ? `${part.id}\0${part.service}` : part,
  );
  for (const [part, ...further] of groups.values()) {
    const refusal = yield* change(draft, counters, changes, part as Part, further as SetCheck[]);
    if (refusal !== undefined) return refusal;
  }
  const executed = yield* changes.finish();
  yield* state.takeOver(draft);
  return executed;
}

function* change(
  state: PendingState,
  counters: StateCounters,
  changes: RegistryChanges,
  part: Part,
  further: readonly SetCheck[],
): Steps<Executed | undefined> {
  if (part.kind === "claim-node") return yield* claim(state, counters, changes, part);
  if (part.kind === "register-instance") return yield* register(state, counters, changes, part);
  if (readSubject(state, part) !== undefined)
    return yield* setChecks(state, counters, changes, part, further);
  const missing = part.id === "" ? `node ${quoted(part.node)}` : `instance ${quoted(part.id)}`;
  return refused(counters, "invalid", `there is no ${missing}`);
}
