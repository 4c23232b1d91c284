/** The command of this tree against a member of the last release. */
import { test } from "node:test";
import {
  buildRelease,
  LAST_RELEASE,
  programOf,
  whyMissing,
  withCluster,
} from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { asRootAt, assertKeepsUnnamed } from "./named-changes.ts";

test(`a command changes only what it names at a member of ${LAST_RELEASE.version}`, {
  skip: await whyMissing(LAST_RELEASE),
}, async (t) => {
  const program = programOf(await buildRelease(t, LAST_RELEASE));
  await withCluster({ size: 1, secret: createSecret(), program }, (cluster) =>
    assertKeepsUnnamed(asRootAt(cluster.node(1).apiAddress, cluster.secretFile)),
  );
});
