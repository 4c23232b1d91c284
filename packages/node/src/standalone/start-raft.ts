/** `startRaft` of `caucus/raft`: Raft with a disk and a network, for the state of another application. */
import { CaucusError, type Logger, OptionProblems, parseAddress } from "@caucus/base";
import type { RaftDriver, RaftDriverOptions, RaftOptions } from "@caucus/raft";
import type { StateRules } from "@caucus/raft/memory";
import { NodeSecurity, parseSecretRing } from "@caucus/security";
import { openStorage } from "@caucus/storage";
import { type LocalNode, openLocalNode } from "../assembly/local-node.ts";
import { type NodeConfig, resolveNodeConfig } from "../assembly/node-options.ts";
import { SYSTEM_RUNTIME } from "../assembly/start-node.ts";
import { isLoopbackHost, REDIAL_MS } from "./former-cluster.ts";
import type { RaftCallOptions } from "./open-calls.ts";
import { StandaloneMember } from "./standalone-member.ts";
import { StoredStateMachine } from "./stored-state-machine.ts";

export type { RaftCallOptions };

/** Certificates are replaced after days. */
const RENEW_EVERY_MS = 3_600_000;

export interface StartRaftOptions<State, Result> {
  /** A positive integer that is unique in the cluster. */
  readonly id: number;
  /** `host:port`, at which the other members reach this one. */
  readonly listen: string;
  /**
   * The addresses of all first members, or of any in a running cluster. Default none: an empty directory
   * becomes a cluster of one, unless a cluster that knows this member dials it within 1.5 s.
   */
  readonly join?: readonly string[];
  /** Created if it does not exist. */
  readonly dataDir: string;
  readonly rules: StateRules<State, Result>;
  /** What `caucus secret create` prints. It turns on mutual TLS, and is needed beyond loopback. */
  readonly secret?: string | undefined;
  readonly raft?: RaftOptions;
  readonly raftDriver?: RaftDriverOptions;
  /** Is also told what a member without a cluster waits for. Default: silent, but for what needs a repair. */
  readonly logger?: Logger;
  /** Gives up the wait for a cluster. */
  readonly signal?: AbortSignal | undefined;
}

export interface RunningRaft<State, Result> extends AsyncDisposable {
  /**
   * Resolves with what this member's `apply` returned for the command, whichever member leads.
   * @throws CaucusError whose `outcome` is `unknown` if a repetition could apply the command twice
   */
  propose(command: Uint8Array, options?: RaftCallOptions): Promise<Result>;
  /** Resolves with the state, once that has all that any member confirmed before the call. */
  read(options?: RaftCallOptions): Promise<State>;
  /** Waits until the learner with this id has caught up, and makes it a voter. Fails like `propose`. */
  promote(id: number, options?: RaftCallOptions): Promise<void>;
  /**
   * Removes the member with this id for good, once most of the remaining voters are up. Its id is then
   * free for a member with an empty directory. Fails like `propose`.
   */
  remove(id: number, options?: RaftCallOptions): Promise<void>;
  /** The layer below, with callbacks. Its deadlines are times of `performance.now()`. */
  readonly driver: RaftDriver<Result>;
  /** As far as this member has applied the log. */
  readonly state: State;
  /** Resolves when the member has stopped: with the cause, unless that was `stop`. */
  readonly ended: Promise<Error | undefined>;
  stop(): Promise<void>;
}

/**
 * Resolves once the member belongs to a cluster. A new cluster needs all members that `join` names.
 * @throws CaucusError for a wrong option, or an address or directory that can't be used; `conflict` if
 * a member without `join` has lost its disk
 */
export function startRaft<State, Result>(
  options: StartRaftOptions<State, Result>,
): Promise<RunningRaft<State, Result>> {
  return startListening(options, REDIAL_MS);
}

/** A new member without `join` first listens for `listenFirstMs`, in case a cluster dials it. */
export async function startListening<State, Result>(
  options: StartRaftOptions<State, Result>,
  listenFirstMs: number,
): Promise<RunningRaft<State, Result>> {
  const { dataDir: directory, id: label, rules, signal } = options;
  const config = await configOf(options);
  let node: LocalNode | undefined;
  const onPoisoned = (error: Error): void => node?.lifecycle.poisoned(error);
  const storage = await openStorage({ directory, label, onPoisoned });
  try {
    signal?.throwIfAborted();
    const machine = new StoredStateMachine(rules, storage.stateStore);
    node = openLocalNode(config, storage, SYSTEM_RUNTIME, () => {});
    return await run(node, machine, signal, listenFirstMs);
  } catch (thrown) {
    await storage.close();
    throw signal?.aborted ? signal.reason : CaucusError.from(thrown);
  }
}

async function run<State, Result>(
  node: LocalNode,
  machine: StoredStateMachine<State, Result>,
  signal: AbortSignal | undefined,
  listenFirstMs: number,
): Promise<RunningRaft<State, Result>> {
  const { config, lifecycle, storage } = node;
  const member = new StandaloneMember(node, machine);
  const renew = async (): Promise<void> => await config.security?.renew();
  const renewal = setInterval(() => lifecycle.background(renew()), RENEW_EVERY_MS);
  const giveUp = (): void => lifecycle.stopping();
  signal?.addEventListener("abort", giveUp);
  const requests = await member
    .start(listenFirstMs)
    .catch((thrown: unknown) => void lifecycle.giveUp(CaucusError.from(thrown)));
  signal?.removeEventListener("abort", giveUp);
  const ended = lifecycle.ended.then(async (end) => {
    clearInterval(renewal);
    const cause = "error" in end ? end.error : undefined;
    await member.stop(cause);
    const failure = await storage.close().then(() => undefined, CaucusError.from);
    return cause ?? failure;
  });
  const stop = async (): Promise<void> => {
    lifecycle.stopped();
    await ended;
  };
  if (requests === undefined) throw await stop().then(() => ended);
  return {
    propose: (command, options) => requests.propose(command, options),
    read: (options) => requests.read(options).then(() => machine.state),
    promote: (id, options) => requests.promote(id, options),
    remove: (id, options) => requests.remove(id, options),
    driver: requests.driver,
    get state(): State {
      return machine.state;
    },
    ended,
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

async function configOf<State, Result>(
  options: StartRaftOptions<State, Result>,
): Promise<NodeConfig> {
  const {
    dataDir,
    id,
    join = [],
    listen,
    logger,
    raft = {},
    raftDriver = {},
    rules,
    secret,
    signal: _,
    ...others
  } = options;
  const problems = new OptionProblems();
  const host = parseAddress(`${listen}`)?.host;
  for (const name of Object.keys(others))
    problems.add(
      "an option",
      name,
      "id, listen, join, dataDir, rules, secret, raft, raftDriver, logger or signal",
    );
  if (!Number.isSafeInteger(id) || id < 1) problems.add("id", id, "a positive integer");
  if (typeof dataDir !== "string" || dataDir === "") problems.add("dataDir", dataDir, "a path");
  if (host === undefined || host === "0.0.0.0" || host === "::")
    problems.add("listen", listen, "the host:port at which the others reach this member");
  else if (secret === undefined && !isLoopbackHost(host))
    problems.add("listen", listen, "on loopback unless there is a secret");
  if (!Array.isArray(join) || !join.every((address) => parseAddress(`${address}`)))
    problems.add("join", join, "a list of host:port");
  for (const name of ["apply", "encode", "decode"] as const)
    if (typeof rules?.[name] !== "function")
      problems.add(`rules.${name}`, rules?.[name], "a function");
  // Every start calls `info`. A program that lacks another method may never have needed it.
  if (logger && typeof logger.info !== "function")
    problems.add("logger.info", logger.info, "a function");
  problems.refuse();
  const logging = logger === undefined ? {} : { logger };
  const ring = secret === undefined ? undefined : parseSecretRing(secret, "secret");
  return resolveNodeConfig({
    ...logging,
    label: id,
    rpcListenAddress: listen,
    apiAddress: listen,
    dataDirectory: dataDir,
    storage: "auto",
    join: join.filter((address) => address !== listen),
    raft,
    raftDriver,
    security: ring && (await NodeSecurity.create({ ...logging, ring })),
  });
}
