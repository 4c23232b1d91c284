import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { currentRevision } from "../src/core/keys/query.ts";
import { listLeases } from "../src/core/leases/lease-records.ts";
import { PendingState } from "../src/core/pending-state.ts";
import type { Command } from "../src/model/command.ts";
import { EXPIRED_KEYS_MAX } from "../src/model/lease-command.ts";
import type { StateReader } from "../src/model/state-store.ts";
import { anyExpiry, anyLeaseCommand } from "../testing/lease-arbitraries.ts";
import { apply } from "./apply-command.ts";
import { MapStateStore } from "./map-state-store.ts";

const EVERYTHING = { from: new Uint8Array(0), to: undefined, limit: 10_000 };

/** The state after the commands, of which the store has the first `written`. */
function stateAfter(commands: readonly Command[], written = 0, level = 8): PendingState {
  const store = new MapStateStore();
  const reader: StateReader = {
    get: (key) => store.get(key),
    getMany: (keys) => keys.map((key) => store.get(key)),
    scan: (range) => store.scan(range),
  };
  const state = new PendingState(reader);
  apply(state, { kind: "report-state-level", level, members: ["a"] });
  apply(state, { kind: "raise-state-level", level, members: ["a"] });
  for (const command of commands.slice(0, written)) apply(state, command);
  store.write(state.changes());
  state.clear();
  for (const command of commands.slice(written)) apply(state, command);
  return state;
}

test("K114: leases that expire together leave the same bytes as one after the other", async () => {
  let several = 0;
  const commands = fc.array(anyLeaseCommand, { minLength: 30, maxLength: 60 });
  await fc.assert(
    fc.property(commands, fc.nat(90), anyExpiry, (before, written, expiry) => {
      const [together, apart] = [stateAfter(before, written), stateAfter(before, written)];
      const revision = currentRevision(together);
      const result = apply(together, expiry);
      for (const { grant, lease } of expiry.leases) {
        apply(apart, { kind: "end-lease", lease, expiredGrant: grant });
      }
      assert.deepEqual(together.scan(EVERYTHING), apart.scan(EVERYTHING));
      assert.ok(result.kind === "done" && result.count === expiry.leases.length);
      if (result.revision > revision + 1) several++;
    }),
    { numRuns: 1_200 },
  );
  assert.ok(several > 10, `only ${several} commands made several revisions`);
});

test("K114: the command stops once it has deleted many keys, and needs level 8", () => {
  const leases = [1, 2, 3].map((grant) => ({ lease: BigInt(grant), grant }));
  const commands: Command[] = leases.map(({ lease }) => ({
    kind: "grant-lease",
    lease,
    ttlMs: 1_000,
  }));
  for (let count = 0; count < EXPIRED_KEYS_MAX; count++) {
    const key = Uint8Array.of(count >> 8, count & 255);
    const lease = count === 0 ? 2n : 1n;
    commands.push({ kind: "leased-put", key, value: key, lease, ttlMs: undefined, conditions: [] });
  }
  const state = stateAfter(commands);
  const result = apply(state, { kind: "expire-leases", leases });
  assert.ok(result.kind === "done" && result.count === 2);
  assert.deepEqual(
    listLeases(state, 0n, 3).map(({ lease }) => lease),
    [3n],
  );

  const refused = apply(stateAfter([], 0, 7), { kind: "expire-leases", leases });
  assert.ok(refused.kind === "refused" && refused.reason === "state-level");
});
