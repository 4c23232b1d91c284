/** More of etcd-history.proof.test.ts: longer delays, and every fault in every mixture of builds. */
import { test } from "node:test";
import { scaled } from "@caucus/base/testing";
import { LAST_RELEASE, setDelays, whyMissing } from "@caucus/cli/testing";
import { checkEtcdHistory } from "./etcd-history.ts";
import { checkMixedHistory, MIXTURES } from "./mixed-history.ts";
import { CUT_LINKS, DELAY_MS_MAX, FAULTS, type Fault } from "./real-faults.ts";

const ALL_FAULTS = Object.values({ ...CUT_LINKS, ...FAULTS });
const skip = await whyMissing(LAST_RELEASE);

test("histories are linearizable with short and long delays", async (t) => {
  await checkEtcdHistory(t, async ({ cluster, strike }) => {
    for (let round = 0; round < scaled(6 * ALL_FAULTS.length, ALL_FAULTS.length); round++) {
      await setDelays(cluster, DELAY_MS_MAX * 2 ** ((round % 3) - 1));
      await strike(ALL_FAULTS[round % ALL_FAULTS.length] as Fault);
    }
  });
});

test(`histories are linearizable under each fault while some members run ${LAST_RELEASE.version}`, {
  skip,
}, async (t) => {
  // The number of faults in a pass is odd, so each pass pairs them with other mixtures.
  const pass = ALL_FAULTS.length % 2 === 1 ? ALL_FAULTS : [...ALL_FAULTS, async () => {}];
  const faults = Array.from({ length: scaled(MIXTURES) }, () => pass).flat();
  await checkMixedHistory(t, faults);
});
