import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { withCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";
import { asRootAt, assertKeepsUnnamed, rowAfter } from "./named-changes.ts";

test("a command changes only what it names, and two at once lose neither change", async () => {
  await withCluster({ size: 2, secret: createSecret(), ports: "shared" }, async (cluster) => {
    const [one, two] = [1, 2].map((label) =>
      asRootAt(cluster.node(label).apiAddress, cluster.secretFile),
    );
    assert.ok(one && two);
    await assertKeepsUnnamed(two);
    for (const n of [1, 2, 3]) {
      const both = async (
        what: string,
        name: string,
        first: string,
        second: string,
      ): Promise<string> => {
        await Promise.all([rowAfter(one, what, name, first), rowAfter(two, what, name, second)]);
        return rowAfter(one, what, name);
      };
      assert.equal(
        await both("role", `r${n}`, "read=a", "--leases 2"),
        `r${n} no read=a --leases 2`,
      );
      assert.match(await both("user", `cert:${n}`, "--roles reader", "--disabled"), /reader yes$/);
      assert.equal(
        await both("quota", `q${n}`, "--keys-max 2", "--bytes-max 9"),
        `q${n} 0 of 2 0 of 9`,
      );
    }

    const { apiAddress, tls } = cluster.node(1);
    const url = `https://${apiAddress}/api/auth/users/cert:1`;
    const put = (json: object) => requestHttps(url, { ...tls, method: "PUT", json });
    assert.equal((await put({})).status, 400);
    assert.equal((await put({ is_disabled: false })).status, 200);
    assert.equal(await rowAfter(one, "user", "cert:1"), "cert:1 reader no");

    // The certificate's record shows that somebody has this name.
    assert.equal((await one("auth user set user:1 --disabled")).code, 0);
    assert.match((await one("auth role set reader --streams 1")).err, /built/);
  });
});

test("below state level 16, a command changes only what it names", async () => {
  const flags = ["--hold-state-level=15"];
  await withCluster({ size: 1, secret: createSecret(), flags }, async (cluster) => {
    const run = asRootAt(cluster.node(1).apiAddress, cluster.secretFile);
    await eventually("it takes roles", async () =>
      assert.equal((await run("auth role set a")).code, 0),
    );
    await assertKeepsUnnamed(run);
  });
});
