import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { routesTo } from "../testing/traffic.ts";
import { shell, startExample } from "./example.ts";
import { withPrograms } from "./stage.ts";

test(
  "HAProxy follows the checks through DNS, also without any member",
  withPrograms(["haproxy", "curl"], async (stage) => {
    const { lines, portBase, printed } = await startExample(stage, "service-discovery");
    const [ask = "", fail = "", recover = "", show = ""] = lines;
    const front = portBase + 8;
    const followsChecks = async () => {
      await routesTo(front, "web-1", "web-2");
      await shell(fail);
      await routesTo(front, "web-2");
      await eventually("curl agrees", async () => (await shell(ask)) === "web-2\n".repeat(4));
      await shell(recover);
      await routesTo(front, "web-1", "web-2");
    };
    await followsChecks();
    assert.match(await shell(show), /web-2/);
    const members = [...printed.matchAll(/node \d has the process id (\d+)/g)];
    assert.equal(members.length, 3);
    for (const [, pid] of members) process.kill(Number(pid), "SIGKILL");
    await followsChecks();
  }),
);
