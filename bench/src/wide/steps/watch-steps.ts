/** Watches and blocking queries of keys. The writes come from the same client for every interface. */
import assert from "node:assert/strict";
import { inFlight, times } from "../../etcd-client/checked-calls.ts";
import type { Entry, Pair, Watches } from "../drivers/driver.ts";
import { type Feature, step, type Trial } from "../trial.ts";

/** Resolves once the watches are open, with a function that waits for their events and checks them. */
async function open(
  trial: Trial<"watch">,
  names: readonly string[],
  options: Pick<Watches, "revision" | "hasPrevious"> = {},
): Promise<(events: number, expectedOf: (watch: number) => readonly Pair[]) => Promise<void>> {
  let [arrived, awaited] = [0, Infinity];
  let [finish, failed] = [(): void => {}, (_: unknown): void => {}];
  const complete = new Promise<void>((resolve, reject) => {
    [finish, failed] = [resolve, reject];
  });
  const count = (events: number): void => {
    arrived += events;
    if (arrived >= awaited) finish();
  };
  const clients = Math.min(trial.input.clients, names.length);
  const opened = Promise.all(
    times(clients, (client) => {
      const own = names.filter((_, at) => at % clients === client);
      return trial.client(client).watch({ ...options, names: own, arrived: count, failed });
    }),
  );
  await Promise.race([opened, complete]);
  return async (events, expectedOf) => {
    awaited = events;
    count(0);
    await complete;
    trial.later(async () => {
      for (const [client, decode] of (await opened).entries())
        for (const [at, found] of decode().entries())
          checkEvents(found, expectedOf(at * clients + client), options.hasPrevious);
    });
  };
}

/** Concurrent writes may commit in any order, so the revisions say which is right. */
function checkEvents(
  found: readonly Entry[],
  expected: readonly Pair[],
  hasPrevious = false,
): void {
  const missing = new Set(expected.map(({ key, value }) => key + value));
  for (const [at, { key, value, revision, previous }] of found.entries()) {
    const before = found[at - 1];
    assert.ok(missing.delete(key + value), "a watch got a wrong event");
    assert.ok(revision >= (before?.revision ?? 0), "a watch got events out of order");
    if (hasPrevious && before?.key === key)
      assert.ok(previous === before.value, "an event has a wrong previous value");
  }
  assert.equal(missing.size, 0, "a watch has missed events");
}

function put(trial: Trial<never>, puts: number, keyOf: (at: number) => number): Promise<void> {
  return inFlight(trial.input.clients, puts, (at) =>
    trial.keys.write([keyOf(at)], ([pair]) => trial.cluster.keeper.put(pair)),
  );
}

/** Times the puts to one key, until every watch has had them. */
async function fanOut(trial: Trial<"watch">, name: string, hasPrevious: boolean): Promise<void> {
  const { calls, watches } = trial.input;
  // A follower that lags would otherwise begin at an earlier write.
  const [revision, since] = [(await trial.revision()) + 1, trial.keys.now()];
  const names = times(watches, () => name);
  const received = await open(trial, names, { revision, hasPrevious });
  await trial.time(async () => {
    await put(trial, calls, () => 0);
    await received(calls * watches, () => trial.keys.written(0, since));
  });
}

export const WATCH_STEPS: Feature["steps"] = {
  "watch-fan-out": step(["watch"], (trial) => fanOut(trial, trial.keys.name(0), false)),
  "watch-prefix-previous": step(["watch"], (trial) => fanOut(trial, trial.keys.prefix, true)),
  // Opening is part of the time.
  "watch-many-keys": step(["watch"], async (trial) => {
    const { keys, input } = trial;
    const [revision, since] = [(await trial.revision()) + 1, keys.now()];
    const names = times(input.watches, (at) => keys.name(at % keys.length));
    await trial.time(async () => {
      const received = await open(trial, names, { revision });
      await put(trial, Math.min(names.length, keys.length), (at) => at);
      await received(names.length, (at) => keys.written(at % keys.length, since));
    });
  }),
  // The key's events are followed by many of other keys.
  "watch-past": step(["watch"], async (trial) => {
    const { keys, input } = trial;
    const [revision, since] = [(await trial.revision()) + 1, keys.now()];
    await put(trial, input.calls, () => 0);
    await trial.fill();
    const names = times(input.watches, () => keys.name(0));
    await trial.time(async () => {
      const received = await open(trial, names, { revision });
      await received((input.calls + 1) * names.length, () => keys.written(0, since));
    });
  }),
  "watch-replay": step(["watch"], async (trial) => {
    const { keys } = trial;
    const [revision, since] = [(await trial.revision()) + 1, keys.now()];
    await trial.fill();
    await trial.time(async () => {
      const received = await open(trial, [keys.prefix], { revision, hasPrevious: true });
      await received(keys.length, () => times(keys.length, (at) => keys.written(at, since)).flat());
    });
  }),
  "watch-command": step(["replay"], async (trial) => {
    const { keys } = trial;
    const revision = (await trial.revision()) + 1;
    await trial.fill();
    await trial.time(async () => {
      const [now, found] = [
        keys.now(),
        await trial.client().replay(keys.prefix, revision, keys.length),
      ];
      const byKey = (left: Pair, right: Pair): number => (left.key < right.key ? -1 : 1);
      trial.later(() => keys.check(found().sort(byKey), [now, now]));
    });
  }),
  "blocking-key": step(["get", "nextValue"], async (trial) => {
    const { keys, input } = trial;
    await put(trial, 1, () => 0);
    const { revision = 0 } = (await trial.client().get(keys.name(0))) ?? {};
    const since = keys.now();
    const values = await wake(
      trial,
      times(input.watches, (at) => trial.client(at).nextValue(keys.name(0), revision)),
      () => put(trial, 1, () => 0),
    );
    assert.deepEqual(new Set(values), new Set(keys.written(0, since).map(({ value }) => value)));
  }),
};

/** Times a change, until all queries have its result. No system tells that they wait, but all fall quiet. */
export async function wake<Answer>(
  trial: Trial<never>,
  queries: readonly Promise<Answer>[],
  change: () => Promise<unknown>,
): Promise<Answer[]> {
  const answers = Promise.all(queries);
  await Promise.race([answers, trial.settle()]);
  await trial.time(() => Promise.all([change(), answers]));
  return answers;
}
