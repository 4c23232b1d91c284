import type { Configuration } from "../core/configuration.ts";
import type { LogIndex, MemberKey, Term } from "../core/identity.ts";
import type { PeerProgress } from "../core/raft-view.ts";
import type { RoleKind } from "../core/roles/role.ts";
import type { Lag } from "./lag-meter.ts";

export interface RaftStatus {
  readonly role: RoleKind;
  readonly term: Term;
  readonly vote: MemberKey | undefined;
  readonly leader: MemberKey | undefined;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly appliedTerm: Term;
  readonly lastIndex: LogIndex;
  readonly compactedIndex: LogIndex;
  readonly compactedTerm: Term;
  readonly configuration: Configuration;
  readonly configurationIndex: LogIndex;
  readonly isConfigurationCommitted: boolean;
  /** @deprecated Use `isConfigurationCommitted`. */
  readonly configurationCommitted?: boolean;
  readonly hasCommittedInTerm: boolean;
  readonly isTransferring: boolean;
  /** @deprecated Use `isTransferring`. */
  readonly transferring?: boolean;
  /** How long the local disk has been busy with its oldest write; 0 if it is idle. */
  readonly diskWaitMs: number;
  /** Empty unless this node leads. */
  readonly peers: readonly PeerProgress[];
  readonly lag: Lag;
  readonly isReceivingSnapshot: boolean;
  readonly poisoned: Error | undefined;
}
