import assert from "node:assert/strict";
import { eventually } from "@caucus/base/testing";
import { ask } from "@caucus/cli/testing";

/** Resolves once twenty requests in a row have reached exactly the servers with these names. */
export async function routesTo(
  port: number | undefined,
  ...names: readonly string[]
): Promise<void> {
  await eventually(`traffic goes to ${names.join(" and ")}`, async () => {
    const seen = new Set<string>();
    for (let count = 0; count < 20; count++)
      seen.add(String((await ask({ apiAddress: `127.0.0.1:${port}` }, "/")).body).trim());
    assert.deepEqual(seen, new Set(names));
  });
}
