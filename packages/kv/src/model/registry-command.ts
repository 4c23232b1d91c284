/**
 * The commands of the service registry. None makes a revision of the keys. `count` of each result is
 * the registry's index after the command, also if a condition has kept it from changing anything.
 */
import type { Check, CheckResult, NodeDefinition, Registration } from "./registry-record.ts";

export type RegistryCommand =
  | RegisterInstance
  | DeregisterInstance
  | SetMaintenance
  | SetCheck
  | ClaimNode
  | RestoreNode
  | MarkNode
  | RemoveNode
  | ReportChecks
  | RegisterEntry;

/**
 * An instance, or its node if `id` is empty. Rights are judged by `service`, so the command does nothing
 * to an instance of another one.
 */
export interface Subject {
  readonly node: string;
  readonly id: string;
  readonly service: string;
}

export interface RegisterInstance {
  readonly kind: "register-instance";
  readonly node: string;
  readonly registration: Registration;
  /** The service to which the id may belong so far, if that is another one. */
  readonly replaces: string;
  /** Whether checks stay that the instance has, but the registration does not name. */
  readonly keepsChecks: boolean;
}

export interface DeregisterInstance extends Subject {
  readonly kind: "deregister-instance";
  readonly reason: string;
}

export interface SetMaintenance extends Subject {
  readonly kind: "set-maintenance";
  /** Undefined ends it. */
  readonly reason: string | undefined;
}

/** Adds, replaces or removes one check. */
export interface SetCheck extends Subject {
  readonly kind: "set-check";
  readonly checkId: string;
  readonly check: Check | undefined;
}

/** Creates a node, or takes it over with all that it has. */
export interface ClaimNode {
  readonly kind: "claim-node";
  readonly definition: NodeDefinition;
  /** The version that the node must have; 0 if it must not exist. An external node has no condition. */
  readonly ifVersion: number;
}

/**
 * Since state level 16: the claim to a name that no node has. If the state has recorded the removal of
 * this very node, it returns with all that it had. The command itself names none of that.
 */
export interface RestoreNode {
  readonly kind: "restore-node";
  readonly definition: NodeDefinition;
}

/** Consul's `catalog/register`, since state level 10. All of it takes effect, or nothing. */
export interface RegisterEntry {
  readonly kind: "register-entry";
  /** Since state level 11 it may have capitals, which an external node keeps. */
  readonly node: string;
  /** Creates or changes the node, as one that runs no Caucus. Without it, the node must exist. */
  readonly external: Pick<NodeDefinition, "address" | "meta"> | undefined;
  /** It keeps the checks that the registration does not name. */
  readonly instance: Pick<RegisterInstance, "registration" | "replaces"> | undefined;
  /** Of the node, or of instances that exist. */
  readonly checks: readonly (Omit<Subject, "node"> & { readonly check: Check })[];
}

export interface MarkNode {
  readonly kind: "mark-node";
  readonly node: string;
  readonly ifVersion: number;
  readonly state: "up" | "restarting" | "down";
  readonly downAtMs: number;
  readonly silentMs: number;
}

/**
 * Removes a node with its instances. From state level 16 on, the state records them, unless the node
 * leaves by itself. For a node that is gone, `ifVersion` names the record that is to be forgotten.
 */
export interface RemoveNode {
  readonly kind: "remove-node";
  readonly node: string;
  /** Given by whoever speaks for the node. A client gives 0, and needs the right to all services. */
  readonly ifVersion: number;
  readonly reason: string;
}

/** What a node has found out about its checks. */
export interface ReportChecks {
  readonly kind: "report-checks";
  readonly node: string;
  readonly reports: readonly CheckReport[];
}

export interface CheckReport {
  /** Of the instance; empty for the checks of the node. */
  readonly id: string;
  /** `modifyIndex` of the instance, or `version` of the node. So a late report does nothing. */
  readonly ifIndex: number;
  readonly results: readonly (CheckResult & { readonly id: string })[];
  /** If given, the instance is removed for this reason. */
  readonly removal: string | undefined;
}
