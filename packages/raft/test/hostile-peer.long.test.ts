import { test } from "node:test";
import { sampled } from "@caucus/base/testing";
import { sendJunk } from "./junk-rounds.ts";

test("R29 R30: tens of thousands of messages of any content end no member", () => {
  for (const seed of sampled([1, 2, 3, 4, 5, 6, 7, 8, 9, 10], 2)) sendJunk(seed, 840);
});
