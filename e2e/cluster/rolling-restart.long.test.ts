import { test } from "node:test";
import { restartAll } from "./rolling-restart.ts";

test("N39: a rolling restart that waits for /readyz leaves nobody behind, with an emptied disk in between", async (t) => {
  await restartAll({ missed: 500, log: (line) => t.diagnostic(line) });
});
