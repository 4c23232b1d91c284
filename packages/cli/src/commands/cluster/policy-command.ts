import { printable } from "@caucus/base";
import { type CliCommand, jsonText } from "@caucus/cli-base";
import { clientOf } from "@caucus/cli-base/client";
import type { ClusterView, MembershipPolicy } from "@caucus/client";
import { defineChange } from "../client/fence.ts";
import { ADMIN_SCHEMA, idOf, leaderView } from "./admin-request.ts";

/**
 * `caucus cluster policy`: shows or changes what automatic membership may do, and shows what it
 * did.
 */
export const POLICY_COMMAND: CliCommand = defineChange({
  name: "cluster policy",
  summary: "shows or changes the policy of automatic membership, and shows what it did",
  about: [
    "With automatic membership, nodes that find the cluster by gossip become members by themselves. Those that an operator has removed stay out until they are readmitted. The policy is part of the replicated state.",
  ],
  schema: {
    automatic: {
      type: "choice",
      choices: ["as-it-is", "on", "off"],
      settableBy: "flag",
      default: "as-it-is",
      doc: "Turns automatic membership on or off.",
    },
    handOver: {
      type: "choice",
      choices: ["on", "off"],
      settableBy: "flag",
      defaultText: "unchanged",
      doc: "Whether a leader that is far from the other members, or short of processor time, hands over leadership to a faster voter.",
    },
    readmit: {
      type: "text",
      settableBy: "flag",
      placeholder: "ID",
      doc: "Lets automatic membership add this node again.",
    },
    ...ADMIN_SCHEMA,
  },
  isChange: ({ automatic, handOver, readmit }) =>
    automatic !== "as-it-is" || (readmit ?? handOver) !== undefined,
  async run(flags, context) {
    const { automatic, readmit } = flags;
    const client = clientOf(flags);
    const change = {
      ...(automatic === "as-it-is" ? {} : { automatic: automatic === "on" }),
      ...(flags.handOver && { handOver: flags.handOver === "on" }),
      ...(readmit === undefined ? {} : { readmit: [idOf(readmit)] }),
    };
    const isChange = Object.keys(change).length > 0;
    const changed = isChange ? await client.setMembershipPolicy(change) : undefined;
    const view = await leaderView(client, flags);
    const policy = changed ?? view.policy;
    const { decisions, handOver } = view;
    context.stdout.write(
      flags.json ? jsonText({ policy, hand_over: handOver, decisions }) : policyText(policy, view),
    );
    return "ok";
  },
});

function policyText(
  { automatic, paused }: MembershipPolicy,
  { decisions, handOver }: ClusterView,
): string {
  const lines = decisions.map(
    ({ decision, reason, time }) => `  ${time}  ${printable(`${decision}: ${reason}`)}`,
  );
  return [
    `automatic membership: ${automatic ? "on" : "off"}`,
    `left alone: ${paused.length === 0 ? "no nodes" : paused.join(", ")}`,
    `hand-over of a slow leader: ${handOver ? "on" : "off"}`,
    "last decisions of the leader:",
    ...(lines.length === 0 ? ["  none"] : lines),
    "",
  ].join("\n");
}
