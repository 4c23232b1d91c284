/**
 * How a node without a cluster gets into one (docs/design/membership.md). A loop checks which
 * promise the node has given and takes the next step. After a crash at any point, it continues from
 * there. For a node without a promise, `bootstrap-rules.ts` chooses the step from what
 * `bootstrap-observer.ts` has seen.
 */
import { assertNever, CaucusError, type Rng } from "@caucus/base";
import type { ClusterId, Member } from "@caucus/raft";
import type { BootstrapPromise } from "@caucus/rpc";
import type { NodeContext } from "../../runtime/node-context.ts";
import { reportedLevel } from "../../upkeep/state-level/level-hold.ts";
import { describeMember } from "../autopilot/membership-changes.ts";
import type { Joiner } from "../join/joiner.ts";
import type { InitialSettings } from "./bootstrap-log.ts";
import { BootstrapObserver, type BootstrapObserverParts } from "./bootstrap-observer.ts";
import {
  type BootstrapView,
  decideBootstrap,
  decideForStandby,
  livingClusters,
  objectionOfPeers,
  objectionToCreation,
  peersOf,
} from "./bootstrap-rules.ts";
import { type BootstrapPromises, describeReturn } from "./promises.ts";

const POLL_MS = 150;
const CALL_TIMEOUT_MS = 1_000;
/**
 * Limit on the random back-off, in ms. The back-off keeps two nodes that ask each
 * other from colliding repeatedly.
 */
const BACK_OFF_MAX_MS = 600;
/**
 * Extra pause, in ms, for a node that found its cluster by gossip: it may have to wait for an
 * operator.
 */
const DISCOVERED_PAUSE_MS = 850;
/**
 * Number of rounds for which a member found by gossip may stay silent before this node asks others.
 */
const SILENT_ROUNDS_MAX = 5;

export interface BootstrapParts extends NodeContext, BootstrapObserverParts {
  readonly promises: BootstrapPromises;
  readonly joiner: Pick<Joiner, "ask">;
  readonly rng: Rng;
  /** Generates the id of a new cluster. */
  readonly newIdentity: () => ClusterId;
  /** Writes the first entries of a new cluster. Resolves once they are durable. */
  readonly createLog: (members: readonly Member[], settings: InitialSettings) => Promise<void>;
  /** Starts an election without waiting for an election timeout. */
  readonly campaign: () => void;
}

/** How far a node has got in finding or creating its cluster. */
export type Formation =
  /** The node has just started and does not know its peers yet. */
  | { readonly kind: "looking" }
  /** Another node creates the cluster, or adds this one to its own. */
  | { readonly kind: "waiting" }
  /** This node creates the cluster once all `voters` nodes have promised to join. */
  | { readonly kind: "creating"; readonly voters: number }
  | { readonly kind: "created"; readonly voters: number };

export class Bootstrap {
  readonly #parts: BootstrapParts;
  readonly #observer: BootstrapObserver;
  #waitsFor = "the node is starting";
  #formation: Formation = { kind: "looking" };
  #refusal: CaucusError | undefined;
  #silentRounds = 0;

  constructor(parts: BootstrapParts) {
    this.#parts = parts;
    this.#observer = new BootstrapObserver(parts);
  }

  /** Why the node has no cluster yet, as a sentence for `/readyz`. */
  get waitsFor(): string {
    return this.#waitsFor;
  }

  /** Progress, for a person who is watching the node start. */
  get formation(): Formation {
    return this.#formation;
  }

  /** Resolves when the node belongs to a cluster or stops. @throws CaucusError if it is refused */
  async run(): Promise<void> {
    const { promises, signal, sleep } = this.#parts;
    this.#observer.watchAgain();
    for (;;) {
      try {
        await this.#step();
      } catch (thrown) {
        const { code, message, reason } = CaucusError.from(thrown);
        // The node's promise or cluster changed during the step, and the next step will see the new
        // state. Any other error comes from the disk.
        if (reason !== "already_in_cluster" && code !== "wrong_cluster") throw thrown;
        this.#wait(message);
      }
      if (this.#refusal !== undefined) throw this.#refusal;
      if (signal.aborted || promises.cluster !== undefined) return;
      await sleep(POLL_MS);
    }
  }

  async #step(): Promise<void> {
    const promise = this.#parts.promises.current;
    if (promise === undefined) await this.#look();
    else if (promise.asker === this.#parts.self.key) await this.#ask(promise);
    else await this.#awaitInvitation(promise);
  }

  /**
   * Creates a cluster of this node alone for `POST /init` (rule 1), without first watching gossip.
   * With `force`, does not ask known peers either.
   * @throws CaucusError `conflict`
   */
  async createAlone(force: boolean): Promise<void> {
    const { newIdentity, promises, self } = this.#parts;
    if (this.#parts.placement?.isStandby)
      throw new CaucusError("conflict", "a standby never votes, so it can't create a cluster", {
        outcome: "not_applied",
      });
    if (!force && promises.cluster === undefined) await this.#refuseSecondCluster();
    const promise = { asker: self.key, cluster: newIdentity(), members: [self] };
    await promises.promiseOneself(promise, false);
    await this.#create(promise);
  }

  /**
   * N43: throws if a cluster may exist already. This node may have created one in the same way
   * before it lost its disk.
   */
  async #refuseSecondCluster(): Promise<void> {
    const view = await this.#observer.observe(true);
    const { returnsTo } = view;
    const [cluster] = livingClusters(view);
    const objection =
      cluster === undefined
        ? returnsTo === undefined
          ? (objectionOfPeers(view) ?? (await this.#parts.promises.objection()))
          : describeReturn(returnsTo)
        : `this node can join cluster ${cluster} instead`;
    if (objection === undefined) return;
    const message = `no cluster was created: ${objection}; use force to create one anyway`;
    const reason = "second_cluster";
    throw new CaucusError("conflict", message, { outcome: "not_applied", reason });
  }

  /** The next step of a node that has given no promise. */
  async #look(): Promise<void> {
    const { newIdentity, promises, self } = this.#parts;
    const view = await this.#observer.observe();
    await promises.meet(peersOf(view).flatMap(({ identity }) => identity?.member.rpcAddress ?? []));
    const living = livingClusters(view);
    // A restarting member briefly looks dead or names no cluster. Start watching gossip again from
    // the beginning, so that its cluster does not seem to be gone.
    if (living.size > 1) this.#observer.watchAgain(living);
    const step = this.#parts.placement?.isStandby ? decideForStandby(view) : decideBootstrap(view);
    switch (step.kind) {
      case "wait":
        this.#wait(step.reason);
        this.#formation =
          step.creates === undefined
            ? { kind: "waiting" }
            : { kind: "creating", voters: step.creates };
        if (isClear(view)) promises.stopJoining();
        return;
      case "join":
        await this.#join(step.cluster, step.addresses, step.isDiscovered);
        return;
      case "ask": {
        const objection = await promises.objection();
        if (objection !== undefined) {
          const message = `this node creates no new cluster: ${objection}`;
          throw new CaucusError("conflict", message, { reason: "refused_by_cluster" });
        }
        promises.stopJoining();
        this.#formation = { kind: "creating", voters: step.members.length };
        const promise = { asker: self.key, cluster: newIdentity(), members: step.members };
        await promises.promiseOneself(promise, step.automatic);
        return;
      }
      default:
        assertNever(step);
    }
  }

  async #join(
    cluster: ClusterId,
    addresses: readonly string[],
    isDiscovered: boolean,
  ): Promise<void> {
    const { joiner, promises, sleep } = this.#parts;
    this.#formation = { kind: "waiting" };
    if (!(await promises.startJoining(cluster))) return;
    const answer = await joiner.ask(cluster, addresses, isDiscovered);
    switch (answer.kind) {
      case "member":
        await promises.joined(cluster, isDiscovered);
        return;
      case "other-version":
      case "wait":
        this.#wait(`this node has asked to join cluster ${cluster}: ${answer.message}`);
        if (isDiscovered) await sleep(DISCOVERED_PAUSE_MS);
        return;
      case "removed":
      case "refused":
        this.#refusal = new CaucusError(
          "conflict",
          `cluster ${cluster} refuses this node: ${answer.message}`,
          { reason: "refused_by_cluster" },
        );
        return;
      default:
        assertNever(answer);
    }
  }

  async #ask(promise: BootstrapPromise): Promise<void> {
    const { calls, logger, promises, rng, self, sleep } = this.#parts;
    const others = promise.members.filter((member) => member.key !== self.key);
    if (promises.isAutomatic && (await this.#isSuperseded(promise, others))) return;
    const replies = await Promise.all(
      others.map(async (member) => ({
        member,
        reply: await calls
          .prepareBootstrap(member.rpcAddress, promise, CALL_TIMEOUT_MS)
          .catch(() => undefined),
      })),
    );
    const silent = replies.filter(({ reply }) => reply === undefined);
    const against = replies.find(({ reply }) => reply !== undefined && reply.kind !== "granted");
    if (against !== undefined) {
      const { member, reply } = against;
      const why = reply?.kind === "refused" ? reply.message : "it already belongs to a cluster";
      logger.info("bootstrap withdrawn", { member: member.label, reason: why });
      this.#wait(`${describeMember(member)} has not promised to join: ${why}`);
      await this.#withdraw(promise, others);
      await sleep(rng.next() * BACK_OFF_MAX_MS);
    } else if (silent.length > 0) {
      const names = silent.map(({ member }) => describeMember(member)).join(", ");
      this.#wait(`this node is waiting for ${names} to promise to join`);
      // A member found by gossip may be gone for good, so give up after some rounds. Keep waiting
      // for listed members.
      if (!promises.isAutomatic || ++this.#silentRounds < SILENT_ROUNDS_MAX) return;
      logger.info("bootstrap withdrawn", { reason: `no answer from ${names}` });
      await this.#withdraw(promise, others);
    } else {
      await this.#create(promise);
    }
  }

  /**
   * N30, N43: whether the cluster must not be created now. Since this node made its promise,
   * perhaps before a crash, another cluster may have appeared, or peers that know of one may have
   * fallen silent.
   */
  async #isSuperseded(promise: BootstrapPromise, others: readonly Member[]): Promise<boolean> {
    const view = await this.#observer.observe();
    const isKnown = view.shownClusters.length > 0 || livingClusters(view).size > 0;
    const objection = objectionToCreation(view);
    if (objection === undefined && !isKnown) return false;
    this.#wait(objection ?? "this node sees an existing cluster");
    if (isKnown) await this.#withdraw(promise, others);
    return true;
  }

  async #withdraw(promise: BootstrapPromise, others: readonly Member[]): Promise<void> {
    const { calls, promises } = this.#parts;
    const { asker, cluster } = promise;
    this.#silentRounds = 0;
    await Promise.all(
      others.map(({ rpcAddress }) =>
        calls.abortBootstrap(rpcAddress, asker, cluster, CALL_TIMEOUT_MS).catch(() => undefined),
      ),
    );
    await promises.abort(asker, cluster);
  }

  async #create(promise: BootstrapPromise): Promise<void> {
    const { calls, createLog, logger, promises, self } = this.#parts;
    const { asker, cluster, members } = promise;
    const automatic = promises.isAutomatic;
    this.#formation = { kind: "creating", voters: members.length };
    const stateLevel = await this.#commonLevel(members);
    await promises.create(cluster, () => createLog(members, { automatic, stateLevel }));
    this.#formation = { kind: "created", voters: members.length };
    logger.info("created the cluster", { cluster, voters: labelsOf(members) });
    // A member that misses its invitation finds out later by itself that the promised cluster
    // exists.
    const invitations = members
      .filter(({ key }) => key !== self.key)
      .map(({ rpcAddress }) =>
        calls.commitBootstrap(rpcAddress, asker, cluster, CALL_TIMEOUT_MS).catch(() => undefined),
      );
    void this.#leadFirst(invitations);
  }

  /**
   * N55: if the founding members run different builds, the cluster starts with the newest state
   * level that all of them know. It rises by itself later.
   */
  async #commonLevel(members: readonly Member[]): Promise<number> {
    const { self } = this.#parts;
    const others = members.filter(({ key }) => key !== self.key);
    const peers = await this.#observer.identify(others.map(({ rpcAddress }) => rpcAddress));
    const levels = peers.map(({ identity }) => Math.max(1, identity?.stateLevel ?? 1));
    return Math.min(reportedLevel(this.#parts), ...levels);
  }

  /**
   * The founder starts an election immediately: there is no earlier leader to wait for, and no
   * other member has log entries.
   */
  async #leadFirst(invitations: readonly Promise<unknown>[]): Promise<void> {
    await Promise.all(invitations);
    this.#parts.campaign();
  }

  /**
   * For a node that has promised itself to another one: waits for the invitation, or drops the
   * promise once no invitation can come.
   */
  async #awaitInvitation(promise: BootstrapPromise): Promise<void> {
    const { promises, self } = this.#parts;
    const { asker, cluster, members } = promise;
    this.#formation = { kind: "waiting" };
    const others = members.filter((member) => member.key !== self.key);
    const peers = await this.#observer.identify(others.map((member) => member.rpcAddress));
    const identities = peers.flatMap(({ identity }) => identity ?? []);
    if (identities.some((identity) => identity.cluster === cluster)) {
      await promises.commit(asker, cluster);
      return;
    }
    const found = identities.find((identity) => identity.member.key === asker);
    if (found?.cluster !== undefined) {
      await promises.abort(asker, cluster);
      return;
    }
    const name = describeMember(members.find(({ key }) => key === asker) ?? self);
    this.#wait(
      found === undefined
        ? `this node has promised to join the cluster of ${name}, which no longer answers under that key; ` +
            "if that node is gone for good, start this one with an empty data directory"
        : `this node has promised to join the cluster of ${name}, and is waiting for its invitation`,
    );
  }

  #wait(reason: string): void {
    if (reason === this.#waitsFor) return;
    this.#waitsFor = reason;
    this.#parts.logger.info("waiting", { reason });
  }
}

/**
 * Whether no cluster is in sight and every known peer answers. Only then is it certain that no
 * cluster has added this node in the meantime.
 */
function isClear(view: BootstrapView): boolean {
  return (
    view.shownClusters.length === 0 &&
    peersOf(view).every(({ identity }) => identity !== undefined && identity.cluster === undefined)
  );
}

function labelsOf(members: readonly Member[]): string {
  return members.map((member) => member.label).join(",");
}
