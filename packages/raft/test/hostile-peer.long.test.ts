import { test } from "node:test";
import { scaled } from "@caucus/base/testing/internal";
import { sendJunk } from "./junk-rounds.ts";

test("R29 R30: tens of thousands of messages of any content end no member", () => {
  for (let seed = 1; seed <= scaled(10, 2); seed++) sendJunk(seed, 840);
});
