/** Lists, counts and deletions of a range, and calls that read the whole store. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { times } from "../../etcd-client/checked-calls.ts";
import type { Driver, Page } from "../drivers/driver.ts";
import { type Feature, step, type Trial } from "../trial.ts";

const COUNTS_IN_ROUND = 10;
const WRITER_PAUSE_MS = 5;

/** `moment` is that of `options.revision`. Without it, the page must be current. */
async function readPage(
  trial: Trial<never>,
  client: Pick<Driver, "list">,
  page: number,
  options: Partial<Page> = {},
  moment?: readonly [number, number],
): Promise<void> {
  const { keys } = trial;
  const began = keys.now();
  const found = await client.list({ ...keys.page(page), ...options });
  const during = moment ?? ([began, keys.now()] as const);
  trial.later(() => keys.checkPage(found(), page, options.isNamesOnly ? "names" : during));
}

/** As Kubernetes does, it reads all pages at one revision, if the interface can. */
async function readPages(trial: Trial<"list">, rounds: number, isNamesOnly = false): Promise<void> {
  const { keys } = trial;
  for (let round = 0; round < rounds; round++) {
    const began = keys.now();
    const revision = trial.can("compact") ? await trial.revision() : undefined;
    const moment = revision === undefined ? undefined : ([began, keys.now()] as const);
    for (let page = 0; page < keys.pages; page++)
      await readPage(trial, trial.client(), page, { revision, isNamesOnly }, moment);
  }
}

async function count(trial: Trial<"count">, expected: number, revision?: number): Promise<void> {
  for (let left = COUNTS_IN_ROUND * trial.input.rounds; left > 0; left--) {
    const found = await trial.client().count(trial.keys.prefix, revision);
    trial.later(() => assert.equal(found(), expected, `counted ${found()}, not ${expected}`));
  }
}

/** Times `work` while another client overwrites keys of the range. */
async function besideWriter(trial: Trial<never>, work: () => Promise<void>): Promise<void> {
  const { keys, cluster } = trial;
  let isOver = false;
  const write = async (): Promise<void> => {
    while (!isOver) {
      await keys.write([keys.next()], ([pair]) => cluster.keeper.put(pair));
      await sleep(WRITER_PAUSE_MS);
    }
  };
  let writing: Promise<void> | undefined;
  await trial.time(async () => {
    writing = write();
    await Promise.race([work(), writing]).finally(() => {
      isOver = true;
    });
  });
  await writing;
}

export const LIST_STEPS: Feature["steps"] = {
  "list-first": step(["list"], (trial) => trial.time(() => readPages(trial, 1))),
  "list-again": step(["list"], (trial) => trial.time(() => readPages(trial, trial.input.rounds))),
  count: step(["count"], (trial) => trial.time(() => count(trial, trial.keys.length))),
  "list-beside-writer": step(["list"], (trial) =>
    besideWriter(trial, () => readPages(trial, trial.input.rounds)),
  ),
  "count-beside-writer": step(["count"], (trial) =>
    besideWriter(trial, () => count(trial, trial.keys.length)),
  ),
};

export const CHANGING_STEPS: Feature["steps"] = {
  "one-page": step(["list"], (trial) =>
    trial.time(() => trial.spread(trial.input.calls, (client) => readPage(trial, client, 0))),
  ),
  names: step(["list"], (trial) => trial.time(() => readPages(trial, trial.input.rounds, true))),
  folders: step(["folders"], (trial) => {
    const { keys } = trial;
    const expected = times(keys.pages, (page) => keys.folder(page));
    return trial.time(() =>
      trial.spread(trial.input.calls, async (client) => {
        const found = await client.folders(keys.prefix);
        trial.later(() => assert.deepEqual(found(), expected));
      }),
    );
  }),
  export: step(["export"], (trial) =>
    trial.time(async () => {
      for (let round = 0; round < trial.input.rounds; round++) {
        const [now, found] = [trial.keys.now(), await trial.client().export(trial.keys.prefix)];
        trial.later(() => trial.keys.check(found(), [now, now]));
      }
    }),
  ),
  "list-past": step(["list", "compact"], async (trial) => {
    const { keys } = trial;
    const [revision, then] = [await trial.revision(), keys.now()];
    await trial.fill(Math.ceil(keys.length / 2));
    await trial.time(async () => {
      for (let page = 0; page < keys.pages; page++)
        await readPage(trial, trial.client(), page, { revision }, [then, then]);
    });
  }),
  "delete-range": step(["removeAll"], async (trial) => {
    await trial.time(() => trial.client().removeAll(trial.keys.prefix));
    await trial.checkStored(0);
  }),
  // The last revision is that of the deletion.
  "count-past": step(["count", "compact"], async (trial) => {
    const revision = (await trial.revision()) - 1;
    await trial.time(() => count(trial, trial.keys.length, revision));
  }),
  "list-deleted": step(["list"], (trial) =>
    trial.time(() =>
      trial.spread(trial.input.calls, async (client) => {
        const found = await client.list(trial.keys.page(0));
        trial.later(() => assert.deepEqual(found(), []));
      }),
    ),
  ),
};

export const IMPORT_STEPS: Feature["steps"] = {
  import: step(["import"], async (trial) => {
    const all = times(trial.keys.length, (at) => at);
    await trial.keys.write(all, (pairs) => trial.time(() => trial.client().import(pairs)));
    await trial.checkStored();
  }),
};

export const STORE_STEPS: Feature["steps"] = {
  hash: step(["hash"], async (trial) => {
    const client = trial.client();
    await trial.time(async () => {
      const hash = await client.hash();
      trial.later(async () => {
        assert.equal(await client.hash(), hash, "two hashes of the same keys differ");
        await trial.fill(1);
        assert.notEqual(await client.hash(), hash, "a put has not changed the hash");
      });
    });
  }),
  backup: step(["backup"], (trial) =>
    trial.time(async () => {
      // The values are random, but repeat after a megabyte.
      const bytesMin = Math.min(trial.keys.length * trial.input.bytes, 1_000_000) / 2;
      const bytes = await trial.client().backup();
      assert.ok(bytes >= bytesMin, `a backup has only ${bytes} bytes`);
    }),
  ),
  compact: step(["list", "compact"], async (trial) => {
    const old = { ...trial.keys.page(0), revision: await trial.revision() };
    await trial.fill();
    const revision = await trial.revision();
    await trial.client().list(old);
    await trial.time(() => trial.client().compact(revision));
    await assert.rejects(trial.client().list(old), "a compacted revision can still be read");
  }),
};
