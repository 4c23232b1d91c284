/** Keeps programs of Caucus 0.1.0 working. */
import { OptionProblems } from "@caucus/base";
import {
  type ChitchatConfig,
  type ChitchatRuleOptions,
  resolveChitchatConfig as collectConfig,
} from "./core/chitchat-config.ts";
import type { GossipMessage } from "./core/message.ts";
import type { ClusterStateSnapshot } from "./core/state-snapshot.ts";

/** @deprecated Use `ClusterStateSnapshot`. */
export type StateSnapshot = ClusterStateSnapshot;

/** @deprecated Use `GossipMessage`. */
export type Message = GossipMessage;

/**
 * @deprecated `createChitchat` checks its options and fills in their defaults.
 * @throws CaucusError `invalid_argument`
 */
export function resolveChitchatConfig(options: ChitchatRuleOptions = {}): ChitchatConfig {
  const problems = new OptionProblems();
  const config = collectConfig(options, problems);
  problems.refuse();
  return config;
}
