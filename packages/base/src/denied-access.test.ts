import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { withDenial } from "./denied-access.ts";

test("a denied file is explained once, however deeply its error is wrapped", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "caucus-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "a key");
  writeFileSync(path, "", { mode: 0o000 });
  const failure = (code: string, at: string): Error =>
    new Error("outer", { cause: Object.assign(new Error("inner"), { code, path: at }) });
  const text = withDenial("no", failure("EACCES", path));
  assert.match(text, /^no: .*a key belongs to \d+:\d+ with mode 0000, .* chmod u\+rwX '.*a key'$/);
  assert.equal(withDenial(text, failure("EACCES", path)), text);
  assert.equal(withDenial("no", failure("ENOENT", path)), "no");
  assert.match(withDenial("no", failure("EACCES", join(folder, "new"))), /mode 0700.*SELinux/);
});
