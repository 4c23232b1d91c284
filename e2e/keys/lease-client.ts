import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { type Answer, ask, type Endpoint, type NodeProcess } from "@caucus/cli/testing";

/** Grants a lease and returns its id. */
export async function grantLease(node: Endpoint, ttlMs: number): Promise<string> {
  const { body, status } = await ask(node, "/api/leases", { json: { ttl_ms: ttlMs } });
  assert.equal(status, 200, JSON.stringify(body));
  return (body as { readonly id: string }).id;
}

/** Whether the lease exists, according to a read that sees everything acknowledged before it. */
export async function leaseExists(node: Endpoint, id: string): Promise<boolean> {
  const { body, status } = await ask(node, `/api/leases/${id}?limit=1&timeout_ms=25000`);
  assert.ok(status === 200 || status === 404, JSON.stringify(body));
  return status === 200;
}

/** A client that renews its lease on one node after the other, whether they answer or not. */
export class LeaseClient {
  readonly id: string;
  readonly #ttlMs: number;
  readonly #done: Promise<void>;
  #isStopped = false;
  /** When the last request with a good answer was sent. */
  #renewedMs = performance.now();

  constructor(id: string, ttlMs: number, nodes: () => readonly NodeProcess[]) {
    this.id = id;
    this.#ttlMs = ttlMs;
    this.#done = this.#run(nodes);
  }

  /** Rejects if the lease ended although its time was not over. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
  }

  async #run(nodes: () => readonly NodeProcess[]): Promise<void> {
    for (let turn = 0; !this.#isStopped; turn++) {
      const running = nodes();
      const node = running[turn % running.length] as NodeProcess;
      const sentMs = performance.now();
      const path = `/api/leases/${this.id}/keep-alive?timeout_ms=1000`;
      const answer = await ask(node, path, { json: {}, limitMs: 1_500 }).catch(() => undefined);
      this.#judge(answer, sentMs);
      await sleep(100);
    }
  }

  #judge(answer: Answer | undefined, sentMs: number): void {
    if (answer?.status === 200) this.#renewedMs = sentMs;
    if (answer?.status !== 404) return;
    const livedMs = performance.now() - this.#renewedMs;
    assert.ok(livedMs >= this.#ttlMs, `N80: the lease ended ${livedMs} ms after it was renewed`);
    assert.fail(`the machine was too busy to renew a lease within ${this.#ttlMs} ms`);
  }
}
