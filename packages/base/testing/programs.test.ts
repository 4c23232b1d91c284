import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";
import { needs } from "./programs.ts";

test("a test that has all it needs is not skipped", () => {
  assert.deepEqual(needs(process.execPath, "node"), { skip: false });
});

test("a skip names all that is missing, and whether it can be installed", () => {
  assert.equal(needs("no-such", "node", "/no/such").skip, "not installed: no-such, /no/such");
  assert.equal(needs("/dev/no-such", "no-such").skip, "not available: /dev/no-such, no-such");
  assert.equal(needs("IPv6", "no-such").skip, "not installed: no-such");
  assert.equal(needs("Linux").skip, process.platform !== "linux" && "not available: Linux");
});

for (const [name, host, reason] of [
  ["127.0.0.2", "127.0.0.2", "not available: 127.0.0.2"],
  ["IPv6", "::1", "this machine has no IPv6"],
] as const) {
  test(`a test that needs ${name} is skipped exactly if nothing can listen there`, async (t) => {
    const server = createServer().listen(0, host);
    t.after(() => void server.close());
    const listening = await once(server, "listening").catch(() => undefined);
    assert.equal(needs(name).skip, listening === undefined && reason);
  });
}
