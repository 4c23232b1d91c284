/** Whole nodes with a secret, and those who lack it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { createSecret, formatKeyId, NodeSecurity } from "@caucus/security";
import { formSecuredCluster, isReady, labelsOf, withNodes } from "./test-cluster.ts";

const ring = [createSecret()] as const;
const AS_ROOT = { principal: { kind: "root" }, timeoutMs: 25_000 } as const;
const SWITCH = { kind: "require-auth" } as const;

test("N120 N121: a plain member can't speak for root; a proved one can, which ends mixed mode", async () => {
  await withNodes(3, async ([first, second, plain]) => {
    const all = await formSecuredCluster([first, second], { ring, mode: "mixed" }, { raft: {} });
    await plain.start({ join: [first.address], raft: { electionTimeoutMs: 30_000 } });
    await isReady(plain);
    await assert.rejects(plain.service.write(SWITCH, AS_ROOT), { code: "unauthenticated" });
    assert.deepEqual(
      all.map(({ mode }) => mode),
      ["mixed", "mixed"],
    );
    await second.service.write(SWITCH, AS_ROOT);
    await eventually("both refuse plain peers", () =>
      all.every((one) => one.counts().plaintextRefused > 0),
    );
  });
});

test("a node with a former secret waits and says why, and joins once it has the current one", async () => {
  await withNodes(2, async ([first, late]) => {
    await first.start({ bootstrap: true, security: await NodeSecurity.create({ ring }) });
    await isReady(first);
    const former = createSecret();
    const security = await NodeSecurity.create({ ring: [former] });
    await late.start({ join: [first.address], security });
    const ids = new RegExp(
      `${formatKeyId(ring[0].keyId)}.*this node trusts only the CA of its secret .id ${formatKeyId(former.keyId)}`,
    );
    await eventually("it names both secrets", () => ids.test(security.warnings().join()));
    assert.ok(security.refusedPeers.counts.get("chain"));
    assert.equal(late.service.status().cluster, undefined);
    assert.ok(![...labelsOf(first, "voter"), ...labelsOf(first, "learner")].includes(2));
    await security.update({ ring });
    await isReady(late);
  });
});
