import { CaucusError } from "@caucus/base";
import type { NodeSecurity } from "@caucus/security";
import type { NodeStatus } from "../api/node-inspection.ts";
import type { AccessControl } from "../auth/access-control.ts";
import type { NodeContext, ServiceRefusal } from "../runtime/node-context.ts";
import type { ActiveMember } from "./active-member.ts";
import type { NodeEnd } from "./running-node.ts";

/**
 * The stages of a node's life. A node can skip stages, but never goes back to an earlier one.
 */
export type Life =
  /** It belongs to no cluster. */
  | { readonly kind: "waiting" }
  /**
   * N42: it belongs to a cluster, but asks the other members what they know before it starts Raft.
   */
  | { readonly kind: "returning"; readonly active: ActiveMember }
  /** It takes part in Raft. */
  | { readonly kind: "member"; readonly active: ActiveMember }
  /** N44: its cluster has yielded to another one. */
  | { readonly kind: "yielding"; readonly active: ActiveMember }
  /** The cluster has refused it permanently. */
  | { readonly kind: "refused"; readonly error: CaucusError; readonly active: MaybeActive }
  /** Storage failed or an invariant was violated. */
  | { readonly kind: "poisoned"; readonly error: Error; readonly active: MaybeActive }
  /** `error` is set if the node was poisoned before or while it stopped. */
  | { readonly kind: "stopping"; readonly error: Error | undefined; readonly active: MaybeActive };

type MaybeActive = ActiveMember | undefined;

const STAGES: readonly Life["kind"][] = [
  "waiting",
  "returning",
  "member",
  "yielding",
  "refused",
  "poisoned",
  "stopping",
];

type LifecycleParts = Pick<NodeContext, "clock" | "deadlines" | "logger">;

/** Tracks the stage that a node has reached, and the reason why it ends. */
export class Lifecycle {
  /** Resolves once, with the first reason for the node to end. */
  readonly ended: Promise<NodeEnd>;
  /** Aborted once the node no longer serves anything. */
  readonly signal: AbortSignal;
  /** Resolves after about `ms`, or at once when the node stops. */
  readonly sleep: (ms: number) => Promise<void> = (ms) => this.#sleep(ms);
  readonly #parts: LifecycleParts;
  readonly #service = new AbortController();
  #life: Life = { kind: "waiting" };
  #cause: string | undefined;
  #end: (end: NodeEnd) => void = () => {};

  constructor(parts: LifecycleParts) {
    this.#parts = parts;
    this.signal = this.#service.signal;
    this.ended = new Promise((resolve) => {
      this.#end = resolve;
    });
  }

  get life(): Life {
    return this.#life;
  }

  /** Undefined while the node belongs to no cluster. */
  get active(): ActiveMember | undefined {
    return this.#life.kind === "waiting" ? undefined : this.#life.active;
  }

  /** The stage as shown to users. A node whose cluster has yielded is shown as `waiting`. */
  get state(): NodeStatus["state"] {
    const life = this.#life;
    switch (life.kind) {
      case "returning":
      case "member":
        return "running";
      case "yielding":
        return "waiting";
      case "refused":
        return life.active === undefined ? "waiting" : "running";
      default:
        return life.kind;
    }
  }

  /** The error, if storage has failed or an invariant was violated. */
  get poison(): Error | undefined {
    const life = this.#life;
    return life.kind === "poisoned" || life.kind === "stopping" ? life.error : undefined;
  }

  /** The error, if the cluster has permanently refused this node. */
  get refusal(): CaucusError | undefined {
    return this.#life.kind === "refused" ? this.#life.error : undefined;
  }

  /** Moves the node to this stage. Has no effect if it has already reached a later one. */
  enter(life: Life): void {
    if (STAGES.indexOf(life.kind) < STAGES.indexOf(this.#life.kind)) return;
    this.#life = life;
    if (life.kind === "poisoned" || life.kind === "stopping") this.serveNothing();
  }

  /** Ends all background loops. From now on, requests are refused, with the message `cause`. */
  serveNothing(cause?: string): void {
    this.#cause ??= cause;
    this.#service.abort();
  }

  /** Why requests are refused; nearly always undefined. */
  whyRefused(): ServiceRefusal | undefined {
    if (!this.signal.aborted) return undefined;
    return this.whyEnding() ?? unavailable(this.#cause ?? "the node is not serving requests");
  }

  whyEnding(): ServiceRefusal | undefined {
    const { poison } = this;
    if (poison === undefined) {
      return this.#life.kind === "stopping" ? unavailable("the node is stopping") : undefined;
    }
    return { code: "poisoned", message: `this node has stopped: ${poison.message}` };
  }

  /**
   * Ends the node if the loop fails. That only happens if the cluster refuses the node or storage
   * fails.
   */
  background(loop: Promise<void>): void {
    loop.catch((thrown: unknown) => this.giveUp(CaucusError.from(thrown)));
  }

  /**
   * Ends the node because of `error`. Unless its reason is `refused_by_cluster`, the node itself is
   * at fault and counts as poisoned.
   */
  giveUp(error: CaucusError): void {
    // Work that is interrupted because the node is stopping has not failed.
    if (this.#life.kind === "stopping") return;
    this.#parts.logger.error("the node has to stop", { error: error.message });
    if (error.reason !== "refused_by_cluster") {
      this.poisoned(error);
      return;
    }
    this.enter({ kind: "refused", error, active: this.active });
    this.#end({ kind: "refused", error });
  }

  poisoned(error: Error): void {
    if (this.poison !== undefined) return;
    const { active } = this;
    const kind = this.#life.kind === "stopping" ? "stopping" : "poisoned";
    this.enter({ kind, error, active });
    // Wake requests that are waiting for a leader, so that they are refused now.
    active?.routing.wake();
    this.#end({ kind: "poisoned", error });
  }

  stopping(): void {
    this.enter({ kind: "stopping", error: this.poison, active: this.active });
  }

  stopped(): void {
    this.#end({ kind: "stopped" });
  }

  #sleep(ms: number): Promise<void> {
    if (this.#life.kind === "stopping") return Promise.resolve();
    const { clock, deadlines } = this.#parts;
    const untilMs = clock.monotonicMs() + ms;
    return new Promise((resolve) => deadlines.add(untilMs, resolve));
  }
}

function unavailable(message: string): ServiceRefusal {
  return { code: "unavailable", message };
}

const LOOK_EVERY_MS = 100;

const NEEDS_SECRET =
  "this node's cluster requires security, and no member can go below that, not even with --insecure: start it with the cluster's secret in --secret-file";

/**
 * N120: once the replicated state says that the cluster requires security, a node in mixed mode
 * requires it too, and a node without a secret ends.
 *
 * @throws CaucusError `invalid_argument` if the state says so already, and there is no secret
 */
export function keepSecurityFloor(
  security: NodeSecurity | undefined,
  access: Pick<AccessControl, "auth">,
  lifecycle: Lifecycle,
  rest: NodeContext["rest"],
): void {
  if (security === undefined && access.auth.isRequired) {
    throw new CaucusError("invalid_argument", NEEDS_SECRET);
  }
  const follow = async (): Promise<void> => {
    while (!access.auth.isRequired) {
      await rest(LOOK_EVERY_MS);
      if (lifecycle.signal.aborted) return;
    }
    if (security !== undefined) security.require();
    else
      lifecycle.giveUp(new CaucusError("conflict", NEEDS_SECRET, { reason: "refused_by_cluster" }));
  };
  lifecycle.background(follow());
}
