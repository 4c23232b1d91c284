import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { shell, startExample } from "../example.ts";
import { call, START_MS_MAX, withPrograms } from "../stage.ts";

test(
  "Patroni elects a primary of PostgreSQL, and switches over to the replica",
  withPrograms(["patroni", "patronictl", "pg_ctlcluster", "openssl", "curl"], async (stage) => {
    const { lines, portBase } = await startExample(stage, "patroni");
    const [list = "", switchover = "", getLeader = ""] = lines;
    await eventually(
      "pg1 leads, and pg2 follows",
      async () => /pg1 .* Leader .*pg2 .* Replica +\| (running|streaming)/s.test(await shell(list)),
      START_MS_MAX,
    );
    const hasSwitched = async () => (await shell(getLeader)).trim() === "pg2";
    // Patroni refuses a switchover until it has seen that the replica has caught up.
    await eventually(
      "a switchover",
      async () => (await hasSwitched()) || /Successfully/.test(await shell(switchover)),
      START_MS_MAX,
    );
    await eventually("pg2 has the leader's key", hasSwitched);
    await eventually("pg2 is the primary", () => call(`GET 127.0.0.1:${portBase + 9}/primary`));
  }),
);
