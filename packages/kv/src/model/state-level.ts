/**
 * The state level determines what commands and records mean. It is part of the replicated state, so
 * that members with different builds have identical states: each build goes by
 * `StateCounters.level`, never by its own version. Once every member has reported that it knows a
 * new level, a committed command raises the level. It never falls.
 *
 * To change the meaning of an entry or record, or to add a command: add a level, raise
 * KNOWN_STATE_LEVEL, branch on the level of the state, and let `raiseStateLevel` convert what the old
 * meaning has left. A release has at most one new level, and a released one never changes.
 */
export const STATE_LEVEL = {
  /** Caucus 0.1.0: keys, sessions and the membership policy. */
  first: 1,
  /** Time that all replicas agree on. This level and those up to 8 belong to 0.2.0. */
  replicatedTime: 2,
  /** Past revisions and their events; leases; transactions; fingerprints of requests in sessions. */
  history: 3,
  /** Locks, fenced writes, and conditions on a put with a lease. */
  locks: 4,
  /** Principals, rights and quotas. */
  rights: 5,
  /** The status of backups. */
  backupStatus: 6,
  /** Limits to the keys and values that one small command can reach (K111 to K113). */
  limitedReach: 7,
  /** The expiry of many leases in one entry. */
  batchedExpiry: 8,
  /**
   * 0.3.0: leases that end with their key (K55), rights to the keys of a revoked one (K85), values of
   * 1.5 MiB and the right to compact (K115).
   */
  leasedKeys: 9,
  /** Also 0.3.0: the service registry. */
  registry: 9,
  /** 0.4.0: the state has the addresses at which members serve the etcd API. */
  clientAddresses: 10,
  /** Also 0.4.0: ids of checks are decided at apply (V18), and names of nodes may have underscores. */
  uniqueCheckIds: 10,
  underscoredNodes: 10,
  /** Also 0.4.0: a node, an instance and checks in one entry. */
  registryEntries: 10,
  /** Also 0.4.0: sessions, flags and transactions as in Consul. */
  consul: 10,
  /** Also 0.4.0: users with passwords, and changes of rights on a condition. */
  passwords: 10,
  /** 0.5.0: a node with many instances has an index of their checks. */
  checkIndex: 11,
  /** Also 0.5.0: a check that is changed keeps its status (V20). */
  keptStatus: 11,
  /** Also 0.5.0: a reboot ends the sessions of a node, and a node that stops names its grace (V5). */
  reboots: 11,
  /** Also 0.5.0: names of nodes with spaces, and checks whose time to live exceeds 14 days. */
  widerRegistry: 11,
  /** Also 0.5.0: a range and a lease take a million keys, whose history is written ahead (K139). */
  largeDeletions: 11,
  /** Also 0.5.0: backups have format 2. */
  brotliBackups: 11,
  /** Also 0.5.0: roles of any name and of etcd's sizes, the role of a port, and etcd's users (K140, K141). */
  etcdUsers: 11,
  /** Also 0.5.0: Consul's ACLs (K142, K143), and external nodes whose names keep their capitals. */
  acls: 11,
  /** 0.6.0: a transaction of Consul gets only the keys that its token may read (K144); a node has 64 checks. */
  guards: 12,
  /** Also 0.6.0: a deletion stays within the disk space that the leader has stamped (K150, K151). */
  diskSpace: 12,
  /** Also 0.6.0: the list of callers that are slowed down. */
  throttles: 12,
  /** Also 0.6.0: agents that don't gossip (V22), and a larger registry. */
  fleets: 12,
  /** Also 0.6.0: a revision keeps its date and its user (K170). */
  datedHistory: 12,
  /** Also 0.6.0: zones, standbys, and a leader that hands over when it limps (N270 to N275). */
  zones: 12,
  /** 0.8.0: addresses that are any text, larger instances, and checks with Consul's ranges (V27). */
  textAddresses: 13,
  /** 0.9.0: a large range is deleted in slices, between which other entries are applied (K190 to K195). */
  slicedDeletions: 14,
  /** 0.10.0: the end of a session, and so a change of health, does not wait for an open deletion (K196). */
  promptHealth: 15,
  /** Also 0.10.0: a disabled `cert:` stays out under etcd's rules, and a deleted role leaves its holders (K145). */
  lastingDenials: 15,
  /** Also 0.10.0: the event of a check that was set names its status. */
  statusInEvents: 15,
  /** 0.11.0: the state records what the removal of a node took, which that node may restore (K200 to K202). */
  recordedRemovals: 16,
  /** Also 0.11.0: a change of a quota can keep one of its limits. */
  keptLimits: 16,
  /** Also 0.11.0: the keys that a get only counts don't count in a transaction's limits of bytes (K62). */
  countedKeys: 16,
  /** Also 0.11.0: a check has the date of its status, and an event names all checks that it changed (K203, K204). */
  datedChecks: 16,
} as const;

/** The newest state level that this build knows. */
export const KNOWN_STATE_LEVEL = 16;
