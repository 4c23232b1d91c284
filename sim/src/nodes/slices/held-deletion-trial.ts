/**
 * Keeps a deletion open in a cluster at rest, by letting no slice through. So a request that has an answer meanwhile
 * has certainly not waited for it, whatever the network and the disks take.
 */
import { CaucusError } from "@caucus/base";
import {
  type Command,
  claimKey,
  type KeyRange,
  leaseOfSession,
  openDeletion,
  readLease,
  STATE_LEVEL,
} from "@caucus/kv";
import type { WriteOptions, WriteResult } from "@caucus/node";
import type { Dice } from "../../kernel/dice.ts";
import { keyBytes } from "../../raft/client-wire.ts";
import { treeDeletion } from "../../raft/slices/range-draw.ts";
import { leaderOf } from "../lease-trial.ts";
import type { NodesCluster } from "../node-machine.ts";
import type { NodeProcess } from "../node-process.ts";
import { commandsToHold, failuresOf } from "../session-host.ts";
import {
  countOf,
  getOf,
  leaseOf,
  leasesFrom,
  listOf,
  lockOf,
  transactionOf,
} from "./range-reads.ts";
import type { RangeRequests } from "./range-requests.ts";

/** The first has a key in the range and the second has none, and they expire together. The others claim the lock. */
const [LOSING, OTHER, HOLDER, WAITER] = [6_000_001n, 6_000_002n, 6_000_003n, 6_000_004n];
const LOCK = keyBytes("tl");
const PREFIX = "t/";
const SECOND_PREFIX = "s/";
/** Of the two claims, it has only the holder's. */
const RANGE: KeyRange = { from: keyBytes(PREFIX), to: claimKey(LOCK, WAITER) };
const LAST_KEY = keyBytes("t/z");
const OUTSIDE: KeyRange = { from: keyBytes("u"), to: keyBytes("v") };
const HOST = "held-host";
const SESSION = "0be1d000-0000-4000-8000-000000000000";
const SHORT_TTL_MS = 2_000;
const LONG_TTL_MS = 60_000;
/** A request that needs no slice has this long, and one that waits for slices has the other time. */
const AT_ONCE = { timeoutMs: 5_000 };
const PATIENTLY = { timeoutMs: 60_000 };
const LOOK_MS = 50;

interface Prepared {
  readonly token: number;
  readonly nextToken: number;
  readonly disposable: bigint;
}

export class HeldDeletionTrial {
  readonly #world: NodesCluster;
  readonly #requests: RangeRequests;
  readonly #dice: Dice;
  readonly #leader: NodeProcess | undefined;
  readonly #term: number | undefined;
  readonly #voters: readonly NodeProcess[];

  constructor(world: NodesCluster, requests: RangeRequests, dice: Dice) {
    this.#world = world;
    this.#requests = requests;
    this.#dice = dice;
    this.#leader = leaderOf(world, requests.cluster)?.process;
    this.#term = this.#leader?.status.term;
    const voters = this.#leader?.status.configuration.voters ?? [];
    this.#voters = requests.processes().filter(({ key }) => voters.includes(key));
  }

  async run(): Promise<void> {
    const requests = this.#requests;
    const { reference } = requests;
    const { level } = reference.countersAt(reference.index);
    if (this.#voters.length === 0 || level < STATE_LEVEL.slicedDeletions) return;
    const hasSession = level >= STATE_LEVEL.promptHealth && (await this.#startSession());
    const prepared = await this.#prepare();
    if (prepared === undefined) return;
    requests.nextSliceMs = Infinity;
    const waiting: Promise<unknown>[] = [
      this.#write({ kind: "delete-range", ...RANGE }, PATIENTLY),
    ];
    const isOpen = await this.#until(AT_ONCE.timeoutMs, () =>
      this.#voters.every(({ stateImage }) => openDeletion(stateImage) !== undefined),
    );
    this.#expect("K190: Large Ranges Are Sliced", isOpen, "no deletion is open");
    if (isOpen) {
      waiting.push(...this.#touch(prepared));
      await this.#passBy(prepared);
      if (hasSession) await this.#failHost();
      await this.#loseLeader();
    }
    const emptyDisk = this.#fillDisk();
    requests.nextSliceMs = 0;
    const failed = (await Promise.all(waiting)).find((answer) => answer instanceof Error);
    emptyDisk();
    this.#expect(
      "N351: Waits End",
      failed === undefined,
      `a request that waited failed: ${failed}`,
    );
  }

  async #prepare(): Promise<Prepared | undefined> {
    const value = keyBytes("held");
    const leased = (key: Uint8Array, lease: bigint, ttlMs: number): Command => {
      return { kind: "leased-put", key, value, lease, ttlMs, conditions: [] };
    };
    const keys = [..."abcde"].flatMap((name) => [PREFIX + name, SECOND_PREFIX + name]);
    const puts = keys.map((key) => ({ kind: "put", key: keyBytes(key), value }) as const);
    await this.#write({ kind: "batch", operations: puts });
    const tokens: number[] = [];
    for (const lease of [HOLDER, WAITER]) {
      await this.#write({ kind: "grant-lease", lease, ttlMs: LONG_TTL_MS });
      const claim = await this.#write({
        kind: "acquire-lock",
        lock: LOCK,
        lease,
        value,
        mayWait: true,
      });
      if (!(claim instanceof Error) && claim.result.kind === "claim")
        tokens.push(claim.result.token);
    }
    const answers = await Promise.all([
      this.#write(leased(keyBytes("t/y"), 0n, LONG_TTL_MS)),
      this.#write(leased(LAST_KEY, LOSING, SHORT_TTL_MS)),
      this.#write(leased(keyBytes("u1"), OTHER, SHORT_TTL_MS)),
    ]);
    const [grant, ...others] = answers.map((each) =>
      each instanceof Error ? undefined : each.result,
    );
    const [token, nextToken] = tokens;
    if (!token || !nextToken || grant?.kind !== "lease" || others.includes(undefined))
      return undefined;
    return { token, nextToken, disposable: grant.lease };
  }

  /** The checker judges the answers of these requests, which come once the slices go on. */
  #touch({ nextToken }: Prepared): readonly Promise<unknown>[] {
    const { reference } = this.#requests;
    const { revision } = reference.countersAt(reference.index);
    const reads = [
      getOf(LAST_KEY),
      listOf(RANGE),
      countOf(RANGE),
      transactionOf(RANGE),
      lockOf(LOCK),
    ];
    return [
      ...[...reads, leaseOf(HOLDER), leasesFrom(HOLDER)].map((read) =>
        this.#requests.read(this.#anyVoter(), read, PATIENTLY),
      ),
      this.#write({ kind: "put", key: keyBytes("t/x"), value: keyBytes("new") }, PATIENTLY),
      this.#write(
        { kind: "delete", key: keyBytes("u2") },
        { ...PATIENTLY, fencing: { lock: LOCK, token: nextToken } },
      ),
      this.#write(treeDeletion(SECOND_PREFIX), PATIENTLY),
      this.#write({ kind: "compact", revision }, PATIENTLY),
    ];
  }

  /** N350, N354, N355, K191: what must not wait for the deletion. */
  async #passBy({ disposable, token }: Prepared): Promise<void> {
    const rule = "N350: Bystanders Go On";
    const watching = this.#anyVoter();
    const open = openDeletion(watching.stateImage)?.revision ?? 1;
    let isTold = false;
    watching.enter(() => {
      const watch = watching.member.service.watch(
        { range: OUTSIDE, revision: open },
        {
          tell({ kind }) {
            isTold ||= kind === "events";
            if (isTold) watch.close();
            return "ready";
          },
          end() {},
        },
      );
    });
    const put = { kind: "put", key: OUTSIDE.from, value: keyBytes("beside") } as const;
    const answers = await Promise.all([
      this.#write(put),
      ...[getOf(OUTSIDE.from), listOf(OUTSIDE), countOf(OUTSIDE), transactionOf(OUTSIDE)].map(
        (read) => this.#requests.read(this.#anyVoter(), read, AT_ONCE),
      ),
      this.#requests.read(this.#anyVoter(), listOf(RANGE), { ...AT_ONCE, revision: open - 1 }),
    ]);
    const failed = answers.find((answer) => answer instanceof Error);
    this.#expect(rule, failed === undefined, `a request beside the deletion failed: ${failed}`);
    await this.#until(AT_ONCE.timeoutMs, () => isTold);
    this.#expect(rule, isTold, "a watch of other keys was told nothing");

    const fenced = await this.#write(put, { ...AT_ONCE, fencing: { lock: LOCK, token } });
    const isRefused = fenced instanceof CaucusError && fenced.code === "lock_lost";
    this.#expect("K191: Deleted Holders Are Fenced Out", isRefused, `its write got ${fenced}`);
    const renewal = await this.#anyVoter()
      .call(AT_ONCE.timeoutMs, (service) => service.renewLease(disposable, AT_ONCE))
      .catch((error: Error) => error);
    const hasEnded = renewal instanceof CaucusError && renewal.reason === "unknown_lease";
    this.#expect("K55: Leases End With Their Key", hasEnded, `a renewal got ${renewal}`);

    const { stateImage } = this.#leader as NodeProcess;
    const hasExpired = await this.#until(2 * SHORT_TTL_MS, () => !readLease(stateImage, OTHER));
    this.#expect("N354: Other Leases Expire", hasExpired, `lease ${OTHER} has not ended`);
    if (hasExpired) this.#world.counters.add("lease expired beside a deletion");
  }

  async #startSession(): Promise<boolean> {
    const behavior = this.#dice.pick(["release", "delete"] as const);
    const commands = commandsToHold(HOST, SESSION, behavior, ["a/held", "t/held", "w/held"]);
    for (const command of commands) if ((await this.#write(command)) instanceof Error) return false;
    return true;
  }

  /** K196: the session ends with its host, although it holds a key that the deletion has yet to pass. */
  async #failHost(): Promise<void> {
    const { stateImage } = this.#leader as NodeProcess;
    const wasOn = readLease(stateImage, leaseOfSession(SESSION)) !== undefined;
    const answer = await this.#write(this.#dice.pick(failuresOf(HOST, stateImage)).command);
    const hasWaited = answer instanceof CaucusError && answer.code === "timeout";
    this.#expect("K196: Health Never Waits", !hasWaited, `a change of health got ${answer}`);
    if (wasOn && !hasWaited) this.#world.counters.add("host of a session failed beside a deletion");
  }

  /** N353: a follower that is cut off answers local reads from before the deletion. */
  async #loseLeader(): Promise<void> {
    const lonely = this.#voters.find((process) => process !== this.#leader);
    if (lonely === undefined || this.#voters.length < 3) return;
    const join = this.#world.network.cutOff([lonely.label], "both");
    const options = {
      timeoutMs: 10 * this.#world.options.raft.electionTimeoutMs,
      consistency: "local",
    } as const;
    const answers = await Promise.all(
      [getOf(LAST_KEY), listOf(RANGE), countOf(RANGE), transactionOf(RANGE)].map((read) =>
        this.#requests.read(lonely, read, options),
      ),
    );
    join();
    const failed = answers.find((answer) => answer instanceof Error);
    this.#expect("N353: Lonely Nodes Read The Past", !failed, `a local read failed: ${failed}`);
    this.#world.counters.add("read from before a deletion");
  }

  /** Fills the disk of a follower for a while, if the others are a majority. Returns the function that empties it. */
  #fillDisk(): () => void {
    const { counters, options, scheduler } = this.#world;
    // It is the one that was just cut off, because the leader may not count on that one yet.
    const follower = this.#voters.find((process) => process !== this.#leader);
    if (options.hasDiskSpace !== true || follower === undefined || this.#voters.length < 3)
      return () => {};
    const { directory } = follower.machine;
    directory.setFull(true);
    counters.add("open deletion meets a full disk");
    const empty = (): void => directory.setFull(false);
    scheduler.after(AT_ONCE.timeoutMs, empty);
    return empty;
  }

  /** A change of the leader can fail any request. */
  #expect(property: string, isTrue: boolean, message: string): void {
    const { role, term } = this.#leader?.status ?? {};
    if (!isTrue && role === "leader" && term === this.#term)
      this.#world.suite.report(property, message);
  }

  #write(
    command: Command,
    options: WriteOptions & { readonly timeoutMs: number } = AT_ONCE,
  ): Promise<WriteResult | Error> {
    return this.#requests.write(this.#anyVoter(), command, options);
  }

  #anyVoter(): NodeProcess {
    return this.#dice.pick(this.#voters);
  }

  async #until(limitMs: number, isDone: () => boolean): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < limitMs && !isDone(); waitedMs += LOOK_MS)
      await this.#sleep(LOOK_MS);
    return isDone();
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise((go) => void this.#world.scheduler.after(delayMs, go));
  }
}
