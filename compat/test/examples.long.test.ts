import { RELEASES } from "../src/releases.ts";
import { testExamples } from "./release-examples.ts";

for (const { version } of RELEASES) testExamples(version, "compile and run");
