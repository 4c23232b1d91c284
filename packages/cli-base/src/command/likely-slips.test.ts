import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_ENDPOINTS } from "../client/client-schema.ts";
import { likelySlips } from "./likely-slips.ts";

test("a node's variable causes a warning only where a client would miss that node", () => {
  const given = {
    values: {},
    positionals: [],
    sources: { endpoint: { kind: "default" } },
  } as const;
  const slipsOf = (address: string) => likelySlips([], given, { CAUCUS_HTTP_ADDR: address });
  for (const address of ["10.0.0.1:10001", "https://caucus.example:10001/", "127.0.0.1:8500"])
    assert.match(
      slipsOf(address).join(),
      /CAUCUS_HTTP_ADDR is a setting of a node.*CAUCUS_ENDPOINT/,
    );
  for (const address of ["", ...DEFAULT_ENDPOINTS]) assert.deepEqual(slipsOf(address), []);
});
