/** Patroni elects the primary of PostgreSQL through Caucus. Debian has both programs. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, freePorts, scaled } from "@caucus/base/testing";
import { ask, type CaucusProcess, startProgram } from "@caucus/cli/testing";
import { needs, REPOSITORY, run, temporaryFolder } from "@caucus/e2e/testing";
import { restartInTurn, withEtcdApi } from "./etcd-cluster.ts";

const PATIENT_MS = 180_000;
const HAS_PATRONI = needs("patroni", "psql", "openssl", "curl");

async function stop(running: CaucusProcess) {
  running.child.kill();
  await running.ended;
}

async function startServer(name: string, folder: string, hosts: readonly string[]) {
  const [port, rest] = (await freePorts(2)).map(String);
  const environment = { WORK_DIR: folder, ETCD_HOSTS: hosts.join() };
  const patroni = startProgram(
    join(REPOSITORY, "examples/patroni/server.sh"),
    [name, `${port}`, `${rest}`],
    environment,
  );
  const read = (path: string) => readFileSync(join(folder, path), "utf8");
  return {
    patroni,
    becomes: (role: string) =>
      eventually(
        `${name} is ${role}`,
        async () => (await ask({ apiAddress: `127.0.0.1:${rest}` }, `/${role}`)).status === 200,
        PATIENT_MS,
      ),
    /** Resolves when Patroni has gone through its loop twice more without changing anything. */
    keepsCalm() {
      const from = patroni.printed().length;
      const loops = () =>
        patroni
          .printed()
          .slice(from)
          .match(/no action/g)?.length ?? 0;
      return eventually(`${name} is calm`, () => loops() >= 2, PATIENT_MS);
    },
    async sql(statement: string) {
      const url = `postgres://postgres:${read("password").trim()}@127.0.0.1:${port}/postgres`;
      return (await run("psql", url, "--no-psqlrc", "-Atc", statement)).trim();
    },
    crash() {
      patroni.child.kill("SIGKILL");
      process.kill(Number.parseInt(read(`${name}/data/postmaster.pid`), 10), "SIGQUIT");
    },
    [Symbol.asyncDispose]: () => stop(patroni),
  };
}

test("faults of Caucus demote nobody, and a dead primary is replaced", HAS_PATRONI, async () => {
  await using folder = await temporaryFolder();
  await withEtcdApi({}, async (cluster, hosts) => {
    await using first = await startServer("pg1", folder.path, hosts);
    await first.becomes("primary");
    await using second = await startServer("pg2", folder.path, hosts);
    await second.becomes("replica");
    await first.sql("create table kept as select 7 as n");
    const startedAt = await first.sql("select pg_postmaster_start_time()");
    const calm = () => Promise.all([first.keepsCalm(), second.keepsCalm()]);
    for (let round = 0; round < scaled(3); round++) {
      const leader = await cluster.leader();
      await leader.kill("SIGKILL");
      await calm();
      await leader.start();
      await cluster.ready();
    }
    await restartInTurn(cluster, calm);
    assert.doesNotMatch(first.patroni.printed(), /demot/i);
    assert.doesNotMatch(second.patroni.printed(), /promot/i);
    assert.equal(await first.sql("select pg_postmaster_start_time()"), startedAt);
    first.crash();
    await second.becomes("primary");
    await eventually(
      "it takes writes",
      () => second.sql("insert into kept values (8)"),
      PATIENT_MS,
    );
    assert.equal(await second.sql("select sum(n) from kept"), "15");
  });
});
