/** Single keys, transactions, leases and locks. */
import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { times } from "../../etcd-client/checked-calls.ts";
import type { Driver } from "../drivers/driver.ts";
import { type Feature, type Step, step, type Trial } from "../trial.ts";

export const KEY_STEPS: Feature["steps"] = {
  put: step(["put"], async (trial) => {
    const { keys } = trial;
    const put = (client: Pick<Driver, "put">): Promise<unknown> =>
      keys.write([keys.next()], ([pair]) => client.put(pair));
    await trial.time(() => trial.spread(keys.length, put));
    await trial.checkStored();
  }),
  get: step(["get"], (trial) => {
    const { keys } = trial;
    const get = async (client: Pick<Driver, "get">): Promise<void> => {
      const [at, now] = [keys.next(), keys.now()];
      const found = await client.get(keys.name(at));
      trial.later(() => keys.check([found], [now, now], at, 1));
    };
    return trial.time(() => trial.spread(2 * keys.length, get));
  }),
  "get-and-swap": step(["get", "swap"], async (trial) => {
    const { keys } = trial;
    const old = (await trial.client().get(keys.name(0))) ?? assert.fail("a key is missing");
    await trial.time(() =>
      trial.spread(keys.length, async (client) => {
        const at = keys.next();
        const { revision = 0 } = (await client.get(keys.name(at))) ?? {};
        assert.ok(await keys.write([at], ([pair]) => client.swap(pair, revision)), "a swap failed");
      }),
    );
    assert.ok(!(await trial.client().swap(old, old.revision)), "an outdated swap has succeeded");
    await trial.checkStored();
  }),
  delete: step(["remove"], async (trial) => {
    const { keys } = trial;
    await trial.time(() =>
      trial.spread(keys.length, (client) => client.remove(keys.name(keys.next()))),
    );
    await trial.checkStored(0);
  }),
};

/** `choose` gets whether the call was drawn to be a read, and says what its transaction does. */
function transactions(choose: (isRead: boolean) => { reads: boolean; puts: boolean }): Step {
  return step(["transact"], async (trial) => {
    const { keys, input } = trial;
    const drawn = trial.draw.fractions(input.calls);
    const transact = async (client: Pick<Driver, "transact">, at: number): Promise<void> => {
      const does = choose(100 * (drawn[at] as number) < input.readPercent);
      const [page, began] = [keys.nextPage(), keys.now()];
      const reads = does.reads ? [keys.page(page)] : [];
      const written = times(does.puts ? Math.min(input.batch, keys.length) : 0, () => keys.next());
      const found = await keys.write(written, (puts) => client.transact({ reads, puts }));
      const ended = keys.now();
      if (does.reads) trial.later(() => keys.checkPage(found(), page, [began, ended]));
    };
    await trial.time(() => trial.spread(input.calls, transact));
    await trial.checkStored();
  });
}

export const TRANSACTION_STEPS: Feature["steps"] = {
  "txn-range": transactions(() => ({ reads: true, puts: false })),
  "txn-puts": transactions(() => ({ reads: false, puts: true })),
  "txn-mixed": transactions((isRead) => ({ reads: isRead, puts: !isRead })),
  "txn-range-and-puts": transactions(() => ({ reads: true, puts: true })),
};

async function grantEach(trial: Trial<"grant">, leases: number): Promise<string[]> {
  const granted: string[] = [];
  await trial.spread(leases, async (client, at) => {
    granted[at] = await client.grant();
  });
  return granted;
}

export const LEASE_STEPS: Feature["steps"] = {
  "grant-and-revoke": step(["grant", "renew", "revoke"], (trial) =>
    trial.time(async () => {
      const leases = await grantEach(trial, trial.input.calls);
      await trial.spread(leases.length, (client, at) => client.revoke(leases[at] as string));
      trial.later(() => assert.equal(new Set(leases).size, leases.length, "leases share an id"));
      trial.later(() => assert.rejects(trial.client().renew(leases[0] as string)));
    }),
  ),
  renew: step(["grant", "renew"], async (trial) => {
    const { calls, clients } = trial.input;
    const leases = await grantEach(trial, clients);
    await trial.time(() =>
      trial.spread(2 * calls, (client, at) => client.renew(leases[at % clients] as string)),
    );
  }),
  "revoke-with-keys": step(["grant", "transact", "revoke", "count"], async (trial) => {
    const lease = await trial.client().grant();
    await trial.fill(trial.keys.length, trial.client(), lease);
    await trial.checkStored();
    await trial.time(() => trial.client().revoke(lease));
    assert.equal(
      (await trial.client().count(trial.keys.prefix))(),
      0,
      "keys have outlived their lease",
    );
  }),
};

export const LOCK_STEPS: Feature["steps"] = {
  lock: step(["grant", "lock"], async (trial) => {
    const { calls, clients } = trial.input;
    const [name, leases] = [trial.keys.prefix.slice(0, -1), await grantEach(trial, clients)];
    let holders = 0;
    const work = async (): Promise<void> => {
      assert.equal(++holders, 1, "two clients hold the lock");
      await setImmediate();
      holders--;
    };
    await trial.time(() =>
      trial.spread(calls, (client, at) => client.lock(name, leases[at % clients] as string, work)),
    );
  }),
};
