import assert from "node:assert/strict";
import { test } from "node:test";
import { adviceOnHistory, checkRetention } from "./history-checks.ts";
import { Scrape } from "./survey.ts";

function scrapeOf(mebibytes: Readonly<Record<string, number>>): Scrape {
  const lines = Object.entries(mebibytes).map(
    ([name, count]) => `caucus_${name}_bytes ${count * 2 ** 20}`,
  );
  return new Scrape([...lines, "caucus_kv_revision 77"].join("\n"));
}

test("N341: a chosen retention gets a warning only if its size can't fit", () => {
  const judge = (chosen: number, free: number, reserve = 64): string => {
    const disk = { disk_free: free, disk_reserve: reserve, disk_reserve_target: 64 };
    const metrics = scrapeOf({ ...disk, kv_history: 100, kv_chosen_history: chosen });
    return checkRetention({ metrics })
      .map(({ advice, severity, text }) => `${severity} ${text} ${advice}`)
      .join();
  };
  assert.match(judge(1_024, 300), /^warning .*1024 MiB.*room for 400 MiB.*--bytes-max 209715200"/);
  assert.match(judge(400, 300, 0), /room for 336 MiB/);
  assert.match(judge(0, 99), /allows any size/);
  for (const fine of [judge(400, 300), judge(0, 101), judge(NaN, 1), judge(1_024, NaN)])
    assert.equal(fine, "");
  assert.deepEqual(checkRetention({ metrics: new Scrape("") }), []);
});

test("N342: the history is named only if it is a large part of the database", () => {
  const advice = adviceOnHistory(scrapeOf({ kv_history: 300, storage_disk: 400 }));
  assert.match(advice ?? "", /history takes 300 MiB: "caucus kv compact 77"/);
  assert.equal(adviceOnHistory(scrapeOf({ kv_history: 30, storage_disk: 400 })), undefined);
  assert.equal(adviceOnHistory(new Scrape("")), undefined);
});
