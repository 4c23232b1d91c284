/** What `@caucus/registry` needs of a member, besides its state and its writes. Each event has one listener. */
export interface RegistryHost {
  /** Undefined unless this node leads. */
  leadingTerm(): number | undefined;
  /** Tells the leader that these nodes live, at most 1,000. Resolves with the index of its registry. */
  renewOnLeader(nodes: readonly string[]): Promise<number>;
  /** Called while entries that change the registry are applied, but not for a snapshot. */
  onWritten(listener: () => void): void;
  /** Called when any entries or a snapshot have been applied, and when the node stops serving. */
  onApplied(listener: () => void): void;
  /** Called on the leader, for `renewOnLeader` of any member. */
  onRenewals(hear: (nodes: readonly string[]) => void): void;
}
