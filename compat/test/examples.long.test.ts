import { RELEASES } from "../src/releases.ts";
import { testExamples } from "./release-examples.ts";

for (const { version } of RELEASES.slice(0, -1)) testExamples(version, "compile and run");
