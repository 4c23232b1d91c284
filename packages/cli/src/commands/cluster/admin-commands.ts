/**
 * `caucus cluster explain|add|promote|demote|remove|transfer`: manages the members of a running cluster.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { CaucusError, printable } from "@caucus/base";
import {
  type AnySchema,
  type CliCommand,
  type CommandContext,
  createProgressBar,
  defineCommand,
  defineCommandGroup,
  forDemos,
  jsonText,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, type ClientFlags, clientOf } from "@caucus/cli-base/client";
import type { Client, ClusterView, MembershipReceipt } from "@caucus/client";
import { defineChange } from "../client/fence.ts";
import { LOCAL_COMMANDS } from "../local/local-commands.ts";
import { ADMIN_SCHEMA, idOf, leaderView } from "./admin-request.ts";
import { POLICY_COMMAND } from "./policy-command.ts";
import { UPGRADE_COMMAND } from "./upgrade-command.ts";

const ID = { name: "ID", doc: "The --id of the node." } as const;

function printChange(
  flags: ClientFlags,
  context: CommandContext,
  said: string,
  { index, learners, term, voters }: MembershipReceipt,
): void {
  if (flags.json) {
    context.stdout.write(jsonText({ index, term, voters, learners }));
    return;
  }
  const list = (ids: readonly number[]): string => (ids.length === 0 ? "none" : ids.join(", "));
  context.stdout.write(`${said}; voters: ${list(voters)}; learners: ${list(learners)}\n`);
}

const ADD: CliCommand = defineChange({
  name: "cluster add",
  summary: "adds a running node as a learner, and waits until it has caught up",
  about: [
    "A learner receives all data but does not vote; caucus cluster promote makes it a voter. The node must be running, and belong to no other cluster.",
  ],
  positionals: [
    ID,
    {
      name: "ADDRESS",
      doc: "The gRPC address of the node. Default: the address that the cluster knows, for example from gossip.",
      optional: true,
    },
  ],
  schema: {
    noWait: { type: "flag", settableBy: "flag", doc: "Returns as soon as the node is a learner." },
    ...ADMIN_SCHEMA,
  },
  async run(flags, context, [text, rpcAddress]) {
    const id = idOf(text);
    const deadlineMs = performance.now() + flags.timeoutMs;
    const client = clientOf(flags);
    const receipt = await client.addLearner(id, rpcAddress === undefined ? {} : { rpcAddress });
    if (!flags.noWait) await untilCaughtUp(client, flags, id, deadlineMs, context);
    // A node that already votes stays a voter.
    const role = receipt.voters.includes(id) ? "voter" : "learner";
    const said = `node ${id} is a ${role}${flags.noWait ? "" : " and up to date"}`;
    printChange(flags, context, said, receipt);
    return "ok";
  },
});

const CATCH_UP_POLL_MS = 100;

/** Waits until the node has every entry that was committed when the wait began. */
async function untilCaughtUp(
  client: Client,
  flags: ClientFlags,
  id: number,
  deadlineMs: number,
  { stderr }: CommandContext,
): Promise<void> {
  const bar = createProgressBar({ sink: stderr });
  let target: number | undefined;
  try {
    while (performance.now() < deadlineMs) {
      const view = await leaderView(client, flags);
      const match =
        view.members.find((member) => member.id === id)?.matchIndex ??
        (await appliedIndexOf(client, id));
      target ??= view.commitIndex;
      if (match >= target) return;
      bar.update(match, target, `node ${id} has ${match} of ${target} log entries`);
      await sleep(CATCH_UP_POLL_MS);
    }
  } finally {
    bar.end();
  }
  throw new CaucusError(
    "timeout",
    `node ${id} is a learner, but did not catch up in time. Check that it is running and that its address is right; caucus status shows how far it has come`,
  );
}

/** Only the leader knows what a member has, and it may be out of reach. But any member can ask that one. */
async function appliedIndexOf(client: Client, id: number): Promise<number> {
  const reports = await client.reports().catch(() => []);
  return reports.find((member) => member.id === id)?.report?.appliedIndex ?? 0;
}

const VOTER_SCHEMA = {
  force: {
    type: "flag",
    settableBy: "flag",
    doc: "Makes the change even if too few voters would be left to commit anything. Writes then stop until some of them return.",
  },
  ...ADMIN_SCHEMA,
} as const satisfies AnySchema;

const PROMOTE: CliCommand = defineChange({
  name: "cluster promote",
  summary: "makes a learner a voter",
  about: [
    "Turns a learner that has caught up into a voter, even if the number of voters becomes even.",
  ],
  positionals: [ID],
  schema: VOTER_SCHEMA,
  async run(flags, context, [text]) {
    const id = idOf(text);
    const receipt = await clientOf(flags).promote(id, { force: flags.force });
    printChange(flags, context, `node ${id} is a voter`, receipt);
    return "ok";
  },
});

const DEMOTE: CliCommand = defineChange({
  name: "cluster demote",
  summary: "makes a voter a learner",
  about: [
    "Turns a voter, even the leader, into a learner, which still receives all data. Autopilot may give its vote to a spare learner, but won't give it back until the node is readmitted. Afterwards, caucus cluster explain says which failures the cluster survives.",
  ],
  positionals: [ID],
  schema: VOTER_SCHEMA,
  async run(flags, context, [text]) {
    const id = idOf(text);
    const receipt = await clientOf(flags).demote(id, { force: flags.force });
    printChange(flags, context, `node ${id} is a learner`, receipt);
    return "ok";
  },
});

const REMOVE: CliCommand = defineChange({
  name: "cluster remove",
  summary: "removes a voter or learner from the cluster",
  about: [
    "Removes a member, even the leader. The node keeps its data and runs until you stop it, reporting in /readyz and in its log that it was removed. Automatic membership does not add it again, but caucus cluster add does.",
    "If a learner with the same id stands by to replace a voter, both are removed.",
  ],
  positionals: [ID],
  schema: {
    keepReplacement: {
      type: "flag",
      settableBy: "flag",
      doc: "Keeps a learner with the same id, which you can then promote.",
    },
    ...VOTER_SCHEMA,
  },
  async run(flags, context, [text]) {
    const id = idOf(text);
    const client = clientOf(flags);
    const remove = (): Promise<MembershipReceipt> =>
      client.removeMember(id, { force: flags.force });
    let receipt = await remove();
    const hasId = (): boolean => [...receipt.learners, ...receipt.voters].includes(id);
    if (hasId() && !flags.keepReplacement) receipt = await remove();
    const said = hasId() ? `the old node ${id} is removed` : `node ${id} is removed`;
    printChange(flags, context, said, receipt);
    return "ok";
  },
});

const TRANSFER: CliCommand = defineChange({
  name: "cluster transfer",
  summary: "hands over leadership to another voter",
  about: [
    "Hands over leadership to the given voter or, without ID, to one that the leader chooses. Autopilot leaves the new leader alone, even if it is slow.",
  ],
  positionals: [{ ...ID, optional: true }],
  schema: ADMIN_SCHEMA,
  async run(flags, context, [text]) {
    const client = clientOf(flags);
    await client.transferLeadership(text === undefined ? undefined : idOf(text));
    const { leader, term } = await viewWithLeader(client);
    if (flags.json) context.stdout.write(jsonText({ leader: leader ?? null, term }));
    else
      context.stdout.write(`leader: ${leader === undefined ? "none known" : `node ${leader}`}\n`);
    return "ok";
  },
});

const LEADER_LIMIT_MS = 2_000;
const LEADER_POLL_MS = 50;

/** Polls, because the node that answers may not know the new leader yet. */
async function viewWithLeader(client: Client): Promise<ClusterView> {
  const deadlineMs = performance.now() + LEADER_LIMIT_MS;
  for (;;) {
    const view = await client.cluster();
    if (view.leader !== undefined || performance.now() > deadlineMs) return view;
    await sleep(LEADER_POLL_MS);
  }
}

const EXPLAIN: CliCommand = defineCommand({
  name: "cluster explain",
  summary: "explains who leads, who votes, and what happens if a node fails",
  about: [
    "Explains why there is or isn't a leader, why each non-voter does not vote, what would happen if the responding node failed now, and what an upgrade is waiting for.",
  ],
  schema: CLIENT_SCHEMA,
  async run(flags, context) {
    const explanation = await clientOf(flags).explain();
    if (flags.json) {
      context.stdout.write(jsonText(explanation));
      return "ok";
    }
    for (const [title, sentences] of [
      ["Leader", explanation.leader],
      ["Non-voters", explanation.voters],
      ["If the answering node failed now", explanation.departure],
      ["Upgrade", explanation.upgrade],
    ] as const) {
      const lines = sentences.length === 0 ? ["none"] : sentences;
      context.stdout.write(`${title}:\n${lines.map((line) => `  ${printable(line)}\n`).join("")}`);
    }
    return "ok";
  },
});

const ADMIN_COMMANDS: readonly CliCommand[] = [
  EXPLAIN,
  ADD,
  PROMOTE,
  DEMOTE,
  REMOVE,
  TRANSFER,
  POLICY_COMMAND,
  UPGRADE_COMMAND,
];

export const CLUSTER_COMMAND: CliCommand = defineCommandGroup({
  name: "cluster",
  summary: "changes the members of a cluster; runs nodes from a directory of configuration files",
  about: [
    "The first commands work on any running cluster, through any of its nodes. Those for local demos work on nodes on this machine: one per configuration file conf/NAME.toml, with logs/NAME.log and logs/NAME.pid.",
  ],
  commands: [...ADMIN_COMMANDS, ...LOCAL_COMMANDS.map(forDemos)],
});
