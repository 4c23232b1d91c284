/** `caucus kv diff` and `revert`. */
import assert from "node:assert/strict";
import { appendFileSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { VALUE_BYTES_MAX } from "@caucus/client";
import * as fc from "fast-check";
import { type Bench, contents, withBench } from "./revert-bench.ts";

test("a revert shows its steps, asks, keeps flags, leaves leases and locks, and can be reverted", () =>
  withBench(async ({ client, kv, plans }) => {
    const { id: lease } = await client.leases.grant(60_000);
    await client.write("p/a", "1", { flags: "7" });
    await client.write("p/gone", "1", { lease });
    await client.write("p/now-leased", "1");
    const { revision } = await client.write("p/\u001b[2J", "x\u2028\n");
    await client.transaction().delete({ prefix: "p/" }).commit();
    for (const key of ["p/a", "p/junk", "q"]) await client.write(key, "2");
    await client.write("p/now-leased", "2", { lease });
    await client.write("p/semaphore", "2", { flags: "16210313421097356768" });
    const spoiled = await contents(client);
    assert.equal(
      (await kv(`diff p/a --since ${revision}`)).out,
      "changed  p/a  1 (flags 7)  ->  2\n",
    );

    for (const answer of ["", "n\n"])
      assert.equal((await kv(`revert p/ --to ${revision}`, answer)).code, 2);
    assert.equal((await kv(`revert p/ --to ${revision} --dry-run --yes`)).code, 0);
    assert.match((await kv(`revert  --to ${revision} --yes`)).err, /PREFIX is missing or empty/);
    assert.deepEqual([await contents(client), readdirSync(plans)], [spoiled, []]);

    const { code, err, out } = await kv(`revert p/ --to ${revision}`, "Y\r\n");
    assert.equal(code, 11, err);
    assert.match(err, /create 1, overwrite 1, delete 1, leave 3\nstop the programs.*\nGo on\?/);
    assert.match(err, /it has not restored 1 key,/);
    assert.match(
      out,
      /p\/gone {2}it had a lease.*now-leased {2}it has a lease, so its permanent.*semaphore .* lock/s,
    );
    assert.ok(!out.includes("\u001b"));
    const { "p/junk": _, ...kept } = spoiled;
    assert.deepEqual(await contents(client), { ...kept, "p/a": "1 7", "p/\u001b[2J": "x\u2028\n" });
    await kv(`revert --all ${/--to \d+/.exec(err)} --yes`);
    assert.deepEqual([await contents(client), readdirSync(plans)], [spoiled, []]);
  }));

test("each key of Kubernetes gets a revision of its own, and so does every key with --one-by-one", () =>
  withBench(async ({ client, kv }) => {
    for (const key of ["/registry/a", "/registry/b", "c", "d"])
      await client.write(key, '{"metadata":{}}');
    for (const [flag, revisions] of [
      ["", 3],
      [" --one-by-one", 4],
    ] as const) {
      await kv("revert --all --to 1 --yes");
      await kv(`revert --all --to 5 --yes${flag}`);
      const { entries } = await client.list("");
      assert.equal(new Set(entries.map(({ modRevision }) => modRevision)).size, revisions);
    }
  }));

test("the largest values and keys, and keys that are no text, come back", () =>
  withBench(async ({ client, kv }) => {
    const put = (key: Buffer) =>
      ({ op: "put", key: key.toString("base64"), key_encoding: "base64", value: "" }) as const;
    const long = Array.from({ length: 100 }, (_, n) => Buffer.from(`${n}`.padEnd(3_900, "\u0001")));
    await client.transaction({ success: [Buffer.of(0xff), ...long].map(put) }).commit();
    await client.write("a", new Uint8Array(VALUE_BYTES_MAX / 2 - 500_000));
    const { revision } = await client.write("b", new Uint8Array(VALUE_BYTES_MAX));
    await kv("revert --all --to 1 --yes");
    assert.deepEqual(await contents(client), {});
    assert.match((await kv(`revert --all --to ${revision} --yes`)).err, /reverted 103 keys/);
    assert.deepEqual(await contents(client), await contents(client, "", revision));
  }));

for (const isSessionGone of [false, true])
  test(`an interrupted revert resumes its private plan after a compaction${isSessionGone ? ", without its session" : ""}`, () =>
    withBench(async (bench) => {
      const { client, kv, plans } = bench;
      const success = Array.from(
        { length: 600 },
        (_, n) => ({ op: "put", key: `p/${100 + n}`, value: "old" }) as const,
      );
      await client.transaction({ success }).commit();
      await client.transaction().delete({ prefix: "p/" }).commit();
      let session = 0;
      bench.before = (url) => {
        session = Number(/session=(\d+)&sequence=2/.exec(url)?.[1]);
        return session > 0 && "fail";
      };
      assert.match(
        (await kv("revert p/ --to 2 --yes")).err,
        /not atomic.*250 of 600 keys are done/s,
      );
      bench.before = () => {};
      const plan = join(plans, `${readdirSync(plans)}`);
      for (const name of ["", ...readdirSync(plan)])
        assert.equal(statSync(join(plan, name)).mode & 0o077, 0);
      // The first key is done. The second is in the transaction whose answer was lost.
      await client.delete("p/100");
      if (isSessionGone) await client.sessions.close(session);
      else await client.delete("p/400");
      await client.compact((await client.write("p/699", "theirs")).revision);

      const { code, err, out } = await kv("revert p/ --to 2 --yes");
      const named = isSessionGone ? ["p/100", "p/699"] : ["p/100", "p/400", "p/699"];
      assert.deepEqual(out.match(/\S+(?= {2}it has changed)/g), named);
      assert.match(
        err,
        new RegExp(`reverted ${600 - named.length} keys, and left ${named.length};`),
      );
      const now = await contents(client);
      assert.match(readFileSync(`${/it stays in (.*)/.exec(err)?.[1]}`, "utf8"), /p\/100.*"old"/);
      assert.match((await kv("revert p/ --resume")).err, /has no plan/);
      assert.deepEqual(
        [code, Object.keys(now).length, now["p/699"]],
        [11, isSessionGone ? 599 : 598, "theirs"],
      );
    }));

/** Leaves a plan that has put back `a`, but not `b`. */
async function interrupt(bench: Bench, past = "--to 3") {
  for (const key of ["a", "b"]) await bench.client.write(key, key);
  await bench.kv("revert --all --to 1 --yes");
  bench.before = (url) => url.includes("sequence=2") && "drop";
  assert.match((await bench.kv(`revert --all ${past} --one-by-one --yes`)).err, /1 of 2 keys/);
  bench.before = () => {};
  return join(bench.plans, `${readdirSync(bench.plans)}`);
}

test("a command that means another past does not take over a plan, which --resume finishes", () =>
  withBench(async (bench) => {
    const { client, kv, plans } = bench;
    assert.match((await kv("revert --all --resume")).err, /has no plan/);
    const plan = await interrupt(bench);
    await client.compact((await client.retention()).revision);
    for (const [past, why] of [
      ["--to 2", /it goes back to revision 2\./],
      ["--to 1970-01-01T00:00:00Z", /before the dated history/],
      ["--backup missing", /missing can't be read/],
    ] as const) {
      const { code, err } = await kv(`revert --all ${past} --yes`);
      assert.equal(code, 7, err);
      assert.ok(err.includes(plan));
      assert.match(err, /of 20\d\d-.*revision 3.*1 key is done.*--resume.*only copy/);
      assert.match(err, why);
    }
    assert.equal((await kv("revert --all --resume --to 3")).code, 2);
    for (const line of ["revert --resume --yes", "revert a --resume --yes"])
      assert.match((await kv(line)).err, /has these plans: revert-\w+ of 20\S+, for --all\n/);
    assert.deepEqual(await contents(client), { a: "a" });
    assert.equal((await kv("revert --all --resume --yes")).code, 0);
    assert.deepEqual([await contents(client), readdirSync(plans)], [{ a: "a", b: "b" }, []]);
  }));

test("a plan that was changed is refused", () =>
  withBench(async (bench) => {
    const plan = await interrupt(bench);
    const whole = readFileSync(join(plan, "state.json"), "utf8");
    const isRefused = async () =>
      assert.match(
        (await bench.kv("revert --all --to 3 --yes")).err,
        /is damaged.*move that folder away/,
      );
    for (const edit of [{ counts: null }, { done: 3 }, { request: 1 }, { session: "1" }]) {
      writeFileSync(join(plan, "state.json"), JSON.stringify({ ...JSON.parse(whole), ...edit }));
      await isRefused();
    }
    writeFileSync(join(plan, "state.json"), whole);
    appendFileSync(join(plan, "steps.ndjson"), "\n");
    await isRefused();
  }));

test("a key that was permanent and stays leased gives 11, also if nothing else is to do", () =>
  withBench(async ({ client, kv }) => {
    const { id: lease } = await client.leases.grant(60_000);
    await client.write("leased/a", "1", { lease });
    const { revision } = await client.write("permanent/a", "1");
    await client.delete("leased/a");
    await client.write("leased/b", "1", { lease });
    await client.write("permanent/a", "1", { lease });
    const codeOf = async (line: string) => (await kv(`revert ${line} --to ${revision}`)).code;
    assert.deepEqual(
      [await codeOf("leased/"), await codeOf("permanent/"), await codeOf("permanent/ --dry-run")],
      [0, 11, 0],
    );
  }));

test("--exact and several prefixes select keys, and a prefix without keys is named", () =>
  withBench(async ({ client, kv }) => {
    for (const key of ["app", "b/1", "b/c/1", "d/1"]) await client.write(key, "old");
    for (const key of ["app", "app-dev/new", "b/1", "b/c/1", "d/1"]) await client.write(key, "new");
    const spoiled = await contents(client);
    for (const line of ["revert /app/ --to 5", "diff /app/ --since 5"])
      assert.match((await kv(line)).err, /no key begins with ".+", then or now/);
    const unquoted = await kv("revert b/ --to 5 14:05 --yes");
    assert.deepEqual([unquoted.code, await contents(client)], [2, spoiled]);
    for (const [prefixes, code] of [
      ["b/ c/", 0],
      ["a/ b/", 0],
      ["a/ c/", 2],
      ["b/ d/*", 2],
    ] as const) {
      const ran = await kv(`revert ${prefixes} --to 5 --dry-run`);
      assert.match(`${ran.code} ${ran.err}`, new RegExp(`^${code} .*no key begins with`, "s"));
    }

    assert.equal((await kv("diff app --exact --since 5")).out, "changed  app  old  ->  new\n");
    await kv("revert app --exact --to 5 --yes");
    assert.deepEqual(await contents(client), { ...spoiled, app: "old" });
    assert.match(
      (await kv("revert d/ b/c/ b/ d/ --to 5 --yes")).err,
      /reverted 3 keys, and left 0/,
    );
    assert.deepEqual(await contents(client), {
      ...(await contents(client, "", 5)),
      "app-dev/new": "new",
    });
  }));

test("random histories are reverted while others write, and none of their writes is lost", () =>
  withBench(async (bench) => {
    const { client, kv } = bench;
    const change = fc.record({
      key: fc.constantFrom("a", "a/b", "b", "\uffff", "😀"),
      value: fc.constantFrom(undefined, "", "1", "2", "x".repeat(2_000)),
      flags: fc.constantFrom("0", "5"),
    });
    const changes = fc.array(change, { maxLength: 6 });
    let run = 0;
    const property = fc.property(
      changes,
      changes,
      fc.array(fc.option(change, { freq: 2 }), { minLength: 5, maxLength: 5 }),
      async (early, late, rivals) => {
        const prefix = `${run++}/`;
        const make = async ({ flags, key, value }: (typeof early)[number]) =>
          value === undefined
            ? (await client.delete(prefix + key)).deleted
            : client.write(prefix + key, value, { flags });
        for (const each of early) await make(each);
        const [{ revision }, expected] = [await client.retention(), await contents(client, prefix)];
        for (const each of late) await make(each);
        const seen = await contents(client, prefix);
        const isEmpty = Object.keys({ ...expected, ...seen }).length === 0;
        const waiting = [...rivals];
        bench.before = async (url) => {
          // These requests come after the revert has fixed the revision that it looks at.
          const rival = /revision=|sessions|txn/.test(url) && waiting.shift();
          if (!rival) return;
          const key = prefix + rival.key;
          // A key that comes and goes again is missing, as the revert has seen it.
          if ((rival.value === undefined && !(key in seen)) || !(await make(rival))) return;
          const written = (await contents(client, key))[key];
          if (written === undefined) delete expected[key];
          else expected[key] = written;
        };
        const { code, err, out } = await kv(`revert ${prefix} --to ${revision} --yes`);
        assert.equal(code, isEmpty ? 2 : out.includes("it has changed") ? 11 : 0, err);
        assert.deepEqual(await contents(client, prefix), expected);
      },
    );
    await fc.assert(property, { numRuns: 30 });
  }));
