import assert from "node:assert/strict";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { withPrograms } from "../stage.ts";
import { MODES, startAsConsul } from "./consul-stage.ts";

for (const mode of MODES) {
  test(
    `consul lock runs one command at a time, and two with -n 2, ${mode}`,
    withPrograms(["consul"], async (stage) => {
      const { environment, get } = await startAsConsul(stage, mode, "read,write,delete=jobs/*");
      const running = () => readdirSync(stage.folder);
      for (const limit of [1, 2]) {
        // Each command runs until its file is removed, and fails if it finds too many others.
        const command = `cd ${stage.folder}; touch $$; [ $(ls | wc -l) -le ${limit} ] || exit 9; while [ -e $$ ]; do sleep 0.05; done`;
        const argv = ["lock", "-child-exit-code", "-n", `${limit}`, `jobs/${limit}`, command];
        const all = [1, 2, 3].map(() => stage.start("consul", argv, environment));
        await eventually("all contend", async () => (await get<[]>("session/list")).length >= 3);
        for (let left = 3; left > 0; left--) {
          await eventually("a turn", () => running().length === Math.min(limit, left));
          rmSync(join(stage.folder, running()[0] ?? ""));
        }
        for (const each of all) assert.equal((await each.ended).code, 0, each.printed());
      }
    }),
  );
}
