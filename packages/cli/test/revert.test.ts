/** `caucus kv diff` and `revert` on the real state, behind a proxy that lets others write between their requests. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { appendFileSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { type Client, VALUE_BYTES_MAX } from "@caucus/client";
import fc from "fast-check";
import { type Ran, runCommand } from "../testing/run-command.ts";
import { withClient } from "../testing/served-client.ts";

interface Bench {
  readonly client: Client;
  readonly plans: string;
  kv(line: string, answer?: string): Promise<Ran>;
  /** Called before a request is passed on. If it returns `fail`, the command gets an error instead of the answer. */
  before(url: string): unknown;
}

function withBench(body: (bench: Bench) => Promise<void>) {
  return withClient(async (client, endpoint) => {
    const home = mkdtempSync(join(tmpdir(), "caucus-revert-"));
    const server = createServer(async (request, response) => {
      const { method = "", url = "" } = request;
      const [sent, verdict] = [await text(request), await bench.before(url)];
      const headers = { "content-type": "application/json" };
      const answer = await fetch(endpoint + url, { method, ...(sent && { headers, body: sent }) });
      const problem = { status: 400, code: "invalid_argument", detail: "cut off" };
      if (verdict === "fail") response.writeHead(400, headers).end(JSON.stringify(problem));
      else response.writeHead(answer.status, headers).end(await answer.text());
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const environment = {
      CAUCUS_ENDPOINT: `127.0.0.1:${(server.address() as AddressInfo).port}`,
      XDG_STATE_HOME: home,
    };
    const bench: Bench = {
      client,
      plans: join(home, "caucus"),
      before() {},
      kv: (line, answer = "") =>
        runCommand(["kv", ...line.split(" "), "--timeout-ms=60000"], {
          environment,
          stdin: Buffer.from(answer),
        }),
    };
    await body(bench).finally(() => {
      server.close().closeAllConnections();
      rmSync(home, { recursive: true });
    });
  });
}

async function contents(client: Client, prefix = "", revision?: number) {
  const { entries } = await client.list(prefix, { limit: 1_000, revision });
  return Object.fromEntries(
    entries.map(({ flags, key, lease, value }) => [
      key,
      [value, flags, lease && "leased"].filter(Boolean).join(" "),
    ]),
  );
}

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
    assert.match((await kv(`revert  --to ${revision} --yes`)).err, /not empty, or --all/);
    assert.deepEqual([await contents(client), readdirSync(plans)], [spoiled, []]);

    const { code, err, out } = await kv(`revert p/ --to ${revision}`, "Y\r\n");
    assert.equal(code, 0, err);
    assert.match(err, /create 1, overwrite 1, delete 1, leave 3\nGo on\?/);
    assert.match(
      out,
      /p\/gone {2}it had a lease.*now-leased {2}it has a lease.*semaphore .* lock/s,
    );
    assert.ok(!out.includes("\u001b"));
    const { "p/junk": _, ...kept } = spoiled;
    assert.deepEqual(await contents(client), { ...kept, "p/a": "1 7", "p/\u001b[2J": "x\u2028\n" });
    await kv(`revert --all ${/--to \d+/.exec(err)} --yes`);
    assert.deepEqual([await contents(client), readdirSync(plans)], [spoiled, []]);
  }));

test("each key of Kubernetes gets a revision of its own, and so does every key with --one-by-one", () =>
  withBench(async ({ client, kv }) => {
    for (const key of ["/registry/a", "/registry/b", "c", "d"]) await client.write(key, "1");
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
      assert.match((await kv("revert p/ --to 3 --yes")).err, /resume it with --to 2, or delete/);

      const { code, err } = await kv("revert p/ --to 2 --yes");
      assert.match(err, isSessionGone ? /and left 251;/ : /reverted 599 keys, and left 1;/);
      const now = await contents(client);
      assert.deepEqual(
        [code, Object.keys(now).length, now["p/699"], readdirSync(plans)],
        [11, isSessionGone ? 599 : 598, "theirs", []],
      );
    }));

test("a plan that was changed is refused", () =>
  withBench(async (bench) => {
    const { client, kv, plans } = bench;
    for (const key of ["a", "b"]) await client.write(key, new Uint8Array(VALUE_BYTES_MAX / 2));
    await kv("revert --all --to 1 --yes");
    bench.before = (url) => url.includes("sequence=2") && "fail";
    await kv("revert --all --to 3 --yes");
    appendFileSync(join(plans, `${readdirSync(plans)}`, "steps.ndjson"), "\n");
    assert.match((await kv("revert --all --to 3 --yes")).err, /is damaged/);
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
    const property = fc.asyncProperty(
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
        assert.equal(code, out.includes("it has changed") ? 11 : 0, err);
        assert.deepEqual(await contents(client, prefix), expected);
      },
    );
    await fc.assert(property, { numRuns: 30 });
  }));
