import { MemberExchange } from "./member-exchange.ts";
import type { PooledMember } from "./member-source.ts";

/** The least time for which others are preferred to a member that has failed or is busy, and between two probes. */
export const AVOIDED_MS = 10_000;

const PROBE = {
  path: "/readyz",
  // An agent without gossip keeps only one connection, because a member has thousands of them.
  headers: { connection: "close" },
  body: undefined,
  connectionTimeoutMs: 2_000,
  timeoutMs: 2_000,
  answerBytesMax: 64 * 1_024,
} as const;

/**
 * H252: whether a member that has had trouble serves again. One that is far behind looks alive for as long
 * as that lasts, so if time alone ended its penalty, the agent would lose a client's request at each return.
 */
export class Recovery {
  /** When the member has last failed or been busy. Undefined once it has been ready since. */
  troubledMs: number | undefined;
  /** Whether the last probe has got a refusal, or no answer. */
  isUnready = false;
  #dueMs = 0;

  noteTrouble(): void {
    this.troubledMs = performance.now();
    this.#dueMs = this.troubledMs + AVOIDED_MS;
  }

  get isDue(): boolean {
    return this.troubledMs !== undefined && performance.now() >= this.#dueMs;
  }

  /** Never rejects. */
  async probe(member: PooledMember): Promise<void> {
    const { troubledMs } = this;
    this.#dueMs = performance.now() + AVOIDED_MS;
    // V26: behind a load balancer, a probe may reach another member than the requests do.
    this.isUnready = !member.relay.isBalancer && !(await isReady(member));
    if (!this.isUnready && this.troubledMs === troubledMs) this.troubledMs = undefined;
  }
}

function isReady(member: PooledMember): Promise<boolean> {
  return new MemberExchange(member, { ...PROBE, cluster: member.cluster }).overHttp().then(
    ({ status }) => status === 200,
    () => false,
  );
}
