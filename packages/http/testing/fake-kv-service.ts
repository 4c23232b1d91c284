import { CaucusError, type CaucusErrorOptions, type ErrorCode } from "@caucus/base";
import type { MemberApi, MembershipView, NodeStatus, PeerStatus, WriteOptions } from "@caucus/node";
import { EMPTY_CONFIGURATION, type Member } from "@caucus/node";
import { MemoryKeyValues } from "@caucus/node/testing";
import { fakeKeyValues, type SeenOptions } from "./fake-key-values.ts";
import { type FakeMembers, fakeMembership, memberOfLabel } from "./fake-membership.ts";

/**
 * An in-memory MemberApi for tests of its callers: a single node that applies writes at once, to the
 * real replicated state.
 */
export interface FakeKvService extends MemberApi {
  /**
   * Makes all further calls that need the cluster fail with this error. If `code` is undefined,
   * they succeed again.
   */
  failWith(code: ErrorCode | undefined, message?: string, options?: CaucusErrorOptions): void;
  /** Restores the initial state. With `initialized` false, the node belongs to no cluster. */
  reset(options?: { readonly initialized?: boolean }): void;
  /** Overrides fields of the status. */
  setStatus(changes: Partial<NodeStatus>): void;
  /** Overrides fields of the result of `membership`. */
  setMembership(changes: Partial<MembershipView>): void;
  /** Simulates that too few voters respond. Only forced changes of voters then succeed. */
  setUnsafe(isUnsafe: boolean): void;
  setReadiness(isReady: boolean, reasons: readonly string[]): void;
  /** Writes bytes that no JSON route can write. */
  putBytes(key: Uint8Array, value: Uint8Array): void;
  /** Options of the last write, to see what a route passed on. */
  readonly lastWriteOptions: WriteOptions | undefined;
  /** The consistency that the last `get` requested. */
  readonly lastConsistency: string | undefined;
}

const LABEL = 1;

interface FakeState extends FakeMembers {
  failure: CaucusError | undefined;
  compactedIndex: number;
  overlay: Partial<NodeStatus>;
  readiness: { isReady: boolean; reasons: readonly string[] };
}

function emptyState(data: MemoryKeyValues = new MemoryKeyValues()): FakeState {
  return {
    data,
    index: 0,
    configuration: EMPTY_CONFIGURATION,
    configurationIndex: 0,
    failure: undefined,
    compactedIndex: 0,
    policy: { automatic: false, paused: [] },
    isUnsafe: false,
    membership: {},
    overlay: {},
    readiness: { isReady: true, reasons: [] },
  };
}

/** `data`: the keys and values until the first reset; by default new ones. */
export function createFakeKvService(
  options: { readonly initialized?: boolean; readonly data?: MemoryKeyValues } = {},
): FakeKvService {
  const self = memberOfLabel(LABEL, "127.0.0.1:21001");
  const state = emptyState(options.data);
  // A test changes the status without telling anybody.
  let marks = 0;
  const seen: SeenOptions = { write: undefined, consistency: undefined };

  if (options.initialized !== false) initialize(state, self);

  const requireCluster = (outcome?: "not_applied"): void => {
    if (state.failure !== undefined) throw state.failure;
    if (state.configurationIndex === 0) {
      throw new CaucusError("unavailable", "waiting for /init", outcome && { outcome });
    }
  };

  return {
    get cluster() {
      return this.status().cluster;
    },
    get isPoisoned() {
      return this.status().state === "poisoned";
    },
    async confirmLeadership() {
      return this.status().role === "leader";
    },
    failWith(code, message = `failing as ${code}`, failure = {}) {
      state.failure = code && new CaucusError(code, message, failure);
    },
    reset(to = {}) {
      Object.assign(state, emptyState());
      if (to.initialized !== false) initialize(state, self);
    },
    setStatus(changes) {
      state.overlay = changes;
    },
    setMembership(changes) {
      state.membership = changes;
    },
    setUnsafe(isUnsafe) {
      state.isUnsafe = isUnsafe;
    },
    setReadiness(isReady, reasons) {
      state.readiness = { isReady, reasons };
    },
    putBytes: (key, value) => void state.data.apply({ kind: "put", key, value }),
    get lastWriteOptions() {
      return seen.write;
    },
    get lastConsistency() {
      return seen.consistency;
    },
    ...fakeKeyValues(state, seen, requireCluster),
    knownNodes: () => state.data.knownNodes(),
    async initialize() {
      if (state.failure !== undefined) throw state.failure;
      if (state.configurationIndex !== 0) {
        const reason = "already_in_cluster";
        throw new CaucusError("conflict", "this node already belongs to a cluster", { reason });
      }
      initialize(state, self);
    },
    ...fakeMembership(state, requireCluster),
    async purgeLog(upTo = state.index) {
      requireCluster();
      return purgeLog(state, upTo);
    },
    status: () => ({ ...statusOf(state, self), ...state.overlay }),
    changeMark: () => String(marks++),
    readiness: () => state.readiness,
    survey: async () => [],
    surveyTraffic: async () => [],
    throttles: () => [],
  };
}

function initialize(state: FakeState, self: Member): void {
  state.index += 1;
  state.configuration = { ...EMPTY_CONFIGURATION, voters: [self.key], members: [self] };
  state.configurationIndex = state.index;
}

function purgeLog(state: FakeState, upTo: number): number {
  state.compactedIndex = Math.max(state.compactedIndex, Math.min(upTo, state.index));
  return state.compactedIndex;
}

function statusOf(state: FakeState, self: Member): NodeStatus {
  const running = state.configurationIndex !== 0;
  const { configuration } = state;
  const peers = configuration.members.map(
    (member): PeerStatus => ({
      member,
      role: configuration.learners.includes(member.key) ? "learner" : "voter",
      isSelf: member.key === self.key,
      progress: member.key === self.key ? undefined : "replicate",
      matchIndex: member.key === self.key ? undefined : state.index,
      lastContactMs: member.key === self.key ? undefined : 12.5,
      knownStateLevel: 2,
      unconfirmedMs: member.key === self.key ? undefined : 250,
    }),
  );
  return {
    label: self.label,
    key: self.key,
    cluster: running ? "c".repeat(32) : undefined,
    apiAddress: self.apiAddress,
    rpcAddress: self.rpcAddress,
    version: "0.1.0",
    storage: "memory",
    state: running ? "running" : "waiting",
    role: running ? "leader" : "learner",
    term: running ? 1 : 0,
    leader: running ? self : undefined,
    commitIndex: state.index,
    appliedIndex: state.index,
    appliedTerm: running ? 1 : 0,
    lastLogIndex: state.index,
    compactedIndex: state.compactedIndex,
    snapshot: state.compactedIndex === 0 ? undefined : { index: state.compactedIndex, term: 1 },
    configuration,
    configurationIndex: state.configurationIndex,
    peers,
    diskWaitMs: 1_500,
    revision: state.data.revision,
    history: state.data.historyStatus,
    stateLevel: 2,
  };
}
