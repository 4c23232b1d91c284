import assert from "node:assert/strict";
import { test } from "node:test";
import { judgeConsulFiles } from "./node-checks.ts";

test("V31: for a script check that is not run, the doctor names the option, and not its removal", () => {
  const reason = `--consul-config-dir: a.json: the check "a" counts as critical. Caucus runs a check with args only if its node has --local-script-checks`;
  const verdict = JSON.stringify(judgeConsulFiles(reason));
  assert.match(verdict, /restart the node with --local-script-checks/);
  assert.doesNotMatch(verdict, /take it out/);
});
