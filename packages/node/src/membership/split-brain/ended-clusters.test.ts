import assert from "node:assert/strict";
import { test } from "node:test";
import { type IdentityStore, openMemoryStorage } from "@caucus/storage";
import { identityWith } from "../../../test/test-context.ts";
import { memoryOfDiscarded, readMemory, writeIntention } from "../join/intention.ts";
import { EndedClusters } from "./ended-clusters.ts";

const [OWN, OTHER, THIRD] = ["a", "b", "c"].map((digit) => digit.repeat(32)) as [
  string,
  string,
  string,
];

interface Answer {
  readonly cluster?: string;
  readonly ended?: readonly string[];
  readonly yieldsTo?: string;
}

async function memberOf(cluster: string): Promise<IdentityStore> {
  const { identity } = openMemoryStorage({ label: 1 });
  await identity.joinCluster(cluster);
  return identity;
}

/**
 * Passes these answers to the member, one after the other. Returns the clusters that it yields to.
 */
async function hear(identity: IdentityStore, ...answers: readonly Answer[]): Promise<string[]> {
  const member = { key: THIRD, label: 2, rpcAddress: "h2:1", apiAddress: "h2:1" };
  const left = [...answers];
  const yieldedTo: string[] = [];
  const calls = {
    identify: async () => identityWith(member, { members: [member], ...left.shift() }),
  };
  const identify = new EndedClusters(identity).identify(calls, (to) => yieldedTo.push(to));
  while (left.length > 0) await identify("h2:1", 1);
  return yieldedTo;
}

test("N74: a cluster that yields is remembered on disk, and taken over from members of the own one", async () => {
  const [identity, mate] = [await memberOf(OWN), await memberOf(OWN)];
  assert.deepEqual(await hear(identity, { cluster: OTHER, yieldsTo: OWN, ended: [THIRD] }), []);
  const ended = new EndedClusters(identity).all;
  assert.deepEqual(ended, [OTHER, THIRD]);
  await hear(mate, { cluster: OWN, ended });
  await writeIntention(mate, { kind: "joining" });
  assert.deepEqual(new EndedClusters(mate).all, ended);
});

test("N74: a member yields when somebody of another cluster says that its own has ended", async () => {
  const [identity, stranger] = [await memberOf(OTHER), await memberOf(OTHER)];
  assert.deepEqual(await hear(identity, { cluster: OWN, ended: [OTHER] }), [OWN]);
  const unrelated = [{ cluster: OWN, ended: [THIRD] }, { ended: [OTHER] }, { cluster: OWN }];
  // The answering node's own cluster has yielded, so no other cluster yields to it.
  const yielding = { cluster: OWN, ended: [OTHER], yieldsTo: THIRD };
  assert.deepEqual(await hear(stranger, ...unrelated, yielding), []);
});

test("N74: whoever comes back from a cluster that has ended goes on telling of it", async () => {
  const former = await memberOf(OTHER);
  await writeIntention(former, { kind: "yields", to: OWN, addresses: ["h2:1"] });
  const { identity } = openMemoryStorage({ label: 1 });
  await identity.changePromise(() => memoryOfDiscarded(former.current));
  assert.deepEqual(readMemory(identity), { peers: ["h2:1"], returnsTo: OWN });
  await identity.joinCluster(OWN);
  await writeIntention(identity, undefined);
  assert.deepEqual(new EndedClusters(identity).all, [OTHER]);
});

test("N74: only so many are remembered, and false ones displace none", async () => {
  const identity = await memberOf(OWN);
  await hear(identity, { cluster: OTHER, yieldsTo: OWN });
  const invented = Array.from({ length: 64 }, (_, index) => index.toString(16).padStart(32, "0"));
  await hear(identity, { cluster: OWN, ended: invented });
  const { all } = new EndedClusters(identity);
  assert.deepEqual([all.length, all[0]], [32, OTHER]);
});
