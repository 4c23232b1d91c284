/** examples.long.test.ts runs those of the older releases. */
import { RELEASES } from "../src/releases.ts";
import { testExamples } from "./release-examples.ts";

for (const release of RELEASES) {
  testExamples(release.version, release === RELEASES.at(-1) ? "compile and run" : "compile");
}
