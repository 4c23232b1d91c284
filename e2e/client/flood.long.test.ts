import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { endpointsOf, withCluster } from "@caucus/cli/testing";
import { createClient } from "@caucus/client";

const WRITES = 10_000;

test("ten thousand writes at once are confirmed, also in a session, while a lease and a lock are kept", () =>
  withCluster({}, async ({ nodes }) => {
    const client = createClient({ endpoints: endpointsOf(...nodes) });
    await using lease = await client.lease({ ttlMs: 30_000 });
    await using session = await client.session();
    for (const [name, keys] of Object.entries({ client, session })) {
      const writes = Array.from({ length: WRITES }, (_, at) => keys.write(`${name}/${at}`, "v"));
      let isFlooded = true;
      const all = Promise.all(writes).finally(() => {
        isFlooded = false;
      });
      // Making the calls blocks this process, and that would count against the timeout of the lock.
      await setImmediate();
      const [wasFlooded] = await Promise.all([client.lock("lock", async () => isFlooded), all]);
      assert.ok(wasFlooded, "the lock has waited for the writes");
      assert.equal((await client.list(`${name}/`, { countOnly: true })).count, WRITES);
    }
    assert.ok(lease.isAlive);
  }));
