/** What consumers see of a service. */
import {
  type CheckStatus,
  hiddenAfterMs,
  type Instance,
  type RegistryNode,
  worstOf,
} from "@caucus/kv";

export interface ServiceEntry {
  /** Its fields that don't raise `modifyIndex` may be out of date, and differ between nodes. */
  readonly node: RegistryNode;
  readonly instance: Instance;
  /** The worst of its own checks, those of its node, maintenance, and the node's presence. */
  readonly status: CheckStatus;
}

export interface ServiceView {
  /** In lower case. */
  readonly name: string;
  /** Of the last change of any entry, or of the last removal. At least 1. */
  readonly index: number;
  /** In the order of nodes and ids. */
  readonly entries: readonly ServiceEntry[];
  /** Those that consumers don't get, because their nodes have been down for long. In the same order. */
  readonly hidden: readonly ServiceEntry[];
}

export function entryOf(node: RegistryNode, instance: Instance): ServiceEntry {
  const isOut = node.state === "down" || (node.maintenance ?? instance.maintenance) !== undefined;
  const checks = node.checks.length === 0 ? instance.checks : [...node.checks, ...instance.checks];
  const status = isOut ? "critical" : worstOf(checks);
  return { node, instance, status };
}

export function isHidden(node: RegistryNode, instance: Instance): boolean {
  return node.silentMs > 0 && node.silentMs >= hiddenAfterMs(instance);
}

export function addressOf({ instance, node }: ServiceEntry): string {
  return instance.address || node.address;
}

export function weightOf({ instance, status }: ServiceEntry): number {
  if (status === "critical") return 0;
  return status === "passing" ? instance.passingWeight : instance.warningWeight;
}
