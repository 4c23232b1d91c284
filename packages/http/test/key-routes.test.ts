/** The routes whose path is a key and whose body is its value. */
import assert from "node:assert/strict";
import { describe, it, test } from "node:test";
import * as fc from "fast-check";
import { createApi, type Reply } from "./api.ts";

const api = await createApi();
const CURL = { "content-type": "application/x-www-form-urlencoded" };
const JSON_ONLY = { accept: "application/json" };

function put(key: string, value: string | Buffer, headers: object = {}): Promise<Reply> {
  return api.send("PUT", `/api/kv/${key}`, { ...CURL, ...headers }, value);
}

async function bytesOf(key: string): Promise<Buffer> {
  const { rawPayload } = await api.server.inject({ method: "GET", url: `/api/kv/${key}` });
  return rawPayload;
}

function codeOf(reply: Reply): unknown[] {
  return [reply.status, reply.json()["code"]];
}

describe("the value of a key", () => {
  it("H40: a value comes back byte for byte, whatever it is and is called", async () => {
    const types = fc.constantFrom("text/plain", "application/json", "a/b; charset=x", "");
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 50 }), types, async (value, type) => {
        const headers = type === "" ? {} : { "content-type": type };
        const written = await api.send("PUT", "/api/kv/bytes", headers, Buffer.from(value));
        assert.equal(written.status, 200, written.text);
        assert.deepEqual(await bytesOf("bytes"), Buffer.from(value));
      }),
      { numRuns: 50 },
    );
  });

  it("H40: the largest value fits, and one byte more is refused with the limit", async () => {
    const largest = Buffer.alloc(1_572_864, 7);
    assert.equal((await put("large", largest)).status, 200);
    assert.deepEqual(await bytesOf("large"), largest);
    const refused = await put("large", Buffer.alloc(1_572_865));
    assert.deepEqual(codeOf(refused), [413, "payload_too_large"]);
    assert.match(refused.text, /at most 1572864 bytes/);
  });
});

describe("a read of a key", () => {
  it("tells the revisions in headers and, if asked, in JSON", async () => {
    const { revision } = (await put("a/b c", "x")).json();
    await put("other", "y");
    const read = await api.get("/api/kv/a/b%20c");
    assert.deepEqual([read.text, read.type], ["x", "application/octet-stream"]);
    assert.equal(read.headers["etag"], `"${revision}"`);
    assert.equal(read.headers["caucus-revision"], String(Number(revision) + 1));
    const json = await api.get("/api/kv/a/b%20c", JSON_ONLY);
    assert.deepEqual(json.json(), {
      ...{ key: "a/b c", value: "x", encoding: "utf-8", version: 1, lease: null },
      ...{ create_revision: revision, mod_revision: revision, revision: Number(revision) + 1 },
    });
    const head = await api.send("HEAD", "/api/kv/a/b%20c");
    assert.deepEqual([head.status, head.text, head.headers["etag"]], [200, "", `"${revision}"`]);
  });

  it("answers JSON only to those who prefer it", async () => {
    await put("typed", "x");
    const cases = [
      ["*/*", false],
      ["text/html, */*;q=0.8", false],
      ["application/json, text/plain, */*", true],
      ["application/json;q=0.5, application/octet-stream", false],
      ["application/json;q=0", false],
    ] as const;
    for (const [accept, isJson] of cases) {
      const { type } = await api.get("/api/kv/typed", { accept });
      assert.equal(type.startsWith("application/json"), isJson, accept);
    }
  });

  it("reads the past, and says why it can't", async () => {
    const { revision } = (await put("past", "old")).json();
    await put("past", "new");
    assert.equal((await api.get(`/api/kv/past?revision=${revision}`)).text, "old");
    const before = await api.get(`/api/kv/past?revision=${Number(revision) - 1}`);
    assert.deepEqual(codeOf(before), [404, "not_found"]);
    const future = await api.get("/api/kv/past?revision=1000000");
    assert.deepEqual(codeOf(future), [400, "future_revision"]);
  });

  it("keys that name another route go through ?key=", async () => {
    for (const key of ["compact", "retention", ".", ".."]) {
      const url = `/api/kv/?key=${key}`;
      assert.equal((await api.send("PUT", url, CURL, key)).status, 200);
      assert.equal((await api.get(url)).text, key);
      assert.equal((await api.send("DELETE", url)).json()["deleted"], 1);
      assert.equal((await api.send("DELETE", url)).json()["deleted"], 0);
    }
    assert.match((await api.send("DELETE", "/api/kv/retention")).text, /use .*\?key=retention/);
  });

  it("refuses bad input by name", async () => {
    const cases = [
      ["/api/kv/", /key must have 1 to 4096 bytes, not 0/],
      ["/api/kv/a?key=b", /either in the path or in \?key=/],
      ["/api/kv/a?revision=0", /revision must be an integer from 1 to 2\^53 - 1, not \\"0\\"/],
      ["/api/kv/a?consistency=eventual", /consistency must be one of linearizable, local/],
      ["/api/kv/a?max_stale_ms=0", /max_stale_ms must be an integer from 1 to 86400000, not/],
      ["/api/kv/a?max_stale_ms=9&consistency=linearizable", /max_stale_ms can't be combined/],
      ["/api/kv/a?lease=1x", /lease/],
    ] as const;
    for (const [url, message] of cases) {
      const reply = await api.get(url);
      assert.equal(reply.status, 400, url);
      assert.match(reply.text, message);
    }
  });
});

test("H45: a key can get a lease, also a new one in the same step", async () => {
  const own = (await put("l1?ttl_ms=60000", "x")).json();
  const second = (await put(`l2?lease=${own["lease"]}`, "x")).json();
  assert.equal(second["lease"], own["lease"]);
  const json = (await api.get("/api/kv/l2", JSON_ONLY)).json();
  assert.equal(json["lease"], own["lease"]);
  const largest = "18446744073709551615";
  assert.equal((await put(`l3?lease=${largest}&ttl_ms=1000`, "x")).json()["lease"], largest);
  await put("l2", "y");
  assert.equal((await api.get("/api/kv/l2", JSON_ONLY)).json()["lease"], null);
  assert.equal((await api.send("DELETE", `/api/leases/${own["lease"]}`)).json()["deleted"], 1);
  assert.equal((await api.get("/api/kv/l1")).status, 404);
  const first = { "if-none-match": "*" };
  const cases = [
    ["l4?lease=77", {}, 404, /77/],
    ["l4?lease=77", first, 404, /77/],
    ["l4?lease=x", {}, 400, /lease must be a whole number from 1 to 2\^64 - 1, not \\"x\\"/],
    ["l4?ttl_ms=999", {}, 400, /ttl_ms must be an integer from 1000 to 9000000000000/],
  ] as const;
  for (const [key, headers, status, message] of cases) {
    const refused = await put(key, "x", headers);
    assert.equal(refused.status, status, refused.text);
    assert.match(refused.text, message);
  }
  assert.equal((await api.get("/api/kv/l4")).status, 404);
});

test("H45: a key with a new lease can be a key that nobody else has", async () => {
  const free = { "if-none-match": "*" };
  const leases = async () => (await api.get("/api/leases")).json()["leases"] as unknown[];
  const owner = await put("owner?ttl_ms=60000", "ann", free);
  assert.equal(owner.status, 200, owner.text);
  const count = (await leases()).length;
  const second = await put("owner?ttl_ms=60000", "bob", free);
  assert.equal(second.status, 412);
  assert.equal(second.headers["etag"], owner.headers["etag"]);
  assert.equal((await leases()).length, count, "a lease that nobody knows would be left over");
  assert.equal((await bytesOf("owner")).toString(), "ann");
  const again = await put("owner?ttl_ms=60000", "ann", {
    "if-match": String(owner.headers["etag"]),
  });
  assert.notEqual(again.json()["lease"], owner.json()["lease"]);
});

describe("conditions of a write", () => {
  it("H41: hold for the last write only, and a failed one tells the present ETag", async () => {
    const first = (await put("c", "1", { "if-none-match": "*" })).headers["etag"] as string;
    const second = (await put("c", "2", { "if-match": first })).headers["etag"] as string;
    for (const condition of [{ "if-none-match": "*" }, { "if-match": first }]) {
      const refused = await put("c", "3", condition);
      assert.deepEqual(codeOf(refused), [412, "precondition_failed"]);
      assert.equal(refused.json()["outcome"], "not_applied");
      assert.equal(refused.headers["etag"], second);
    }
    assert.equal((await bytesOf("c")).toString(), "2");
    const remove = (headers: Record<string, string>) => api.send("DELETE", "/api/kv/c", headers);
    assert.equal((await remove({ "if-match": first })).status, 412);
    assert.equal((await remove({ "if-match": second })).json()["deleted"], 1);
    assert.equal((await remove({ "if-match": "*" })).status, 412);
  });

  it("H41: one that is weak, malformed or not understood never leads to a write", async () => {
    const etag = (await put("w", "old")).headers["etag"] as string;
    const cases = [
      ["if-match", `W/${etag}`, 412],
      ["if-match", '"0"', 412],
      ["if-match", `"0${etag.slice(1)}`, 412],
      ["if-match", '"99999999999999999999"', 412],
      ["if-match", "", 400],
      ["if-match", etag.replaceAll('"', ""), 400],
      ["if-match", `${etag} "1"`, 400],
      ["if-match", `${etag}, *`, 400],
      ["if-match", `W/${etag}, "1"`, 412],
      ["if-none-match", '"1"', 400],
      ["if-none-match", "", 400],
      ["if-unmodified-since", "Thu, 01 Jan 2032 00:00:00 GMT", 400],
      ["if-modified-since", "soon", 400],
    ] as const;
    for (const [name, value, status] of cases) {
      for (const method of ["PUT", "DELETE"]) {
        for (const key of ["w", "missing"]) {
          const headers = { ...CURL, [name]: value };
          const reply = await api.send(method, `/api/kv/${key}`, headers, "new");
          assert.equal(reply.status, status, `${method} ${name}: ${value}: ${reply.text}`);
        }
      }
    }
    assert.equal((await bytesOf("w")).toString(), "old");
    assert.equal((await api.get("/api/kv/missing")).status, 404);
  });

  it("H41: If-Match may have a list, and applies to reads too", async () => {
    const etag = (await put("listed", "1")).headers["etag"] as string;
    const list = { "if-match": `"1", "a,b",, ${etag} , "999999"` };
    assert.equal((await api.get("/api/kv/listed", list)).text, "1");
    assert.equal((await api.get("/api/kv/listed", { "if-match": "*" })).text, "1");
    const once = await api.send("PUT", "/api/kv/listed?session=1&sequence=1", list, "2");
    assert.match(once.text, /only one ETag in a session/);
    assert.equal((await put("listed", "2", list)).status, 200);
    assert.equal((await put("listed", "3", list)).status, 412);
    assert.equal((await api.get("/api/kv/listed", list)).status, 412);
    assert.equal((await api.get("/api/kv/missing", list)).status, 404);
    assert.equal((await api.get("/api/kv/listed")).text, "2");
  });

  it("H48: no cache can take the JSON of a key for its value, or the reverse", async () => {
    const etag = (await put("forms", "x")).headers["etag"] as string;
    const accept = "application/json";
    const json = await api.get("/api/kv/forms", { accept, "if-none-match": etag });
    assert.deepEqual([json.status, json.json()["value"], json.headers["etag"]], [200, "x", etag]);
    assert.match(String(json.headers["cache-control"]), /^no-store/);
  });

  it("a read that knows the value already gets 304", async () => {
    const etag = (await put("known", "x")).headers["etag"] as string;
    const known = await api.get("/api/kv/known", { "if-none-match": `"1", W/${etag}` });
    assert.deepEqual([known.status, known.text], [304, ""]);
    assert.equal((await api.get("/api/kv/known", { "if-none-match": '"1"' })).text, "x");
  });
});

test("H46: a read can wait for the next change, or for one that it may have missed", async () => {
  const { revision } = (await put("p", "1")).json();
  const missed = await api.get(`/api/kv/p?wait=60s&after_revision=${Number(revision) - 1}`);
  assert.equal(missed.text, "1");
  const waiting = api.get(`/api/kv/p?wait=60s&after_revision=${revision}`);
  await put("other", "x");
  await put("p", "2");
  assert.equal((await waiting).text, "2");
  const quiet = await api.get("/api/kv/p?wait=1ms");
  assert.equal(quiet.text, "2");
  const cases = [
    ["wait=61s", /wait must be a time from 1ms to 60s, such as 30s, not \\"61s\\"/],
    ["wait=forever", /wait must be/],
    ["after_revision=2", /after_revision needs wait/],
    ["wait=1s&after_revision=0", /after_revision must be an integer from 1/],
    ["wait=1s&revision=2", /wait can't be combined with revision/],
  ] as const;
  for (const [query, message] of cases) {
    assert.match((await api.get(`/api/kv/p?${query}`)).text, message);
  }
});

test("H44: the policy can be read and changed, and a compaction is refused like a read", async () => {
  const type = { "content-type": "application/json" };
  const set = (body: object) => api.send("PUT", "/api/kv/retention", type, JSON.stringify(body));
  const before = (await api.get("/api/kv/retention")).json();
  const after = (await set({ revisions_max: 5 })).json();
  assert.deepEqual(after, { ...before, revisions_max: 5 });
  assert.deepEqual((await api.get("/api/kv/retention")).json(), after);
  assert.match((await set({ revisions_max: -1 })).text, /revisions_max must be >= 0/);
  assert.match((await set({ age: 1 })).text, /unknown field .*age.*; known: revisions_max/);
  const { revision } = (await put("d", "1")).json();
  await put("d", "2");
  assert.equal(
    (await api.post("/api/kv/compact", { revision })).json()["oldest_revision"],
    revision,
  );
  const gone = await api.get(`/api/kv/d?revision=${Number(revision) - 1}`);
  assert.deepEqual(codeOf(gone), [410, "compacted"]);
  assert.equal(gone.json()["oldest_revision"], revision);
  assert.deepEqual(codeOf(await api.post("/api/kv/compact", { revision })), [410, "compacted"]);
  const future = await api.post("/api/kv/compact", { revision: 1_000_000 });
  assert.deepEqual(codeOf(future), [400, "future_revision"]);
});

test("H46: a local wait never answers with less than its client has seen", async () => {
  const { get, service } = await createApi();
  const read = service.get.bind(service);
  const asked: unknown[] = [];
  service.get = (key, options) => {
    asked.push(options?.consistency);
    return read(key, options);
  };
  await get("/api/kv/k?consistency=local&wait=1ms&after_revision=1");
  await get("/api/kv/k?consistency=local&wait=1ms&after_revision=2");
  assert.deepEqual(asked, ["local", "local", "linearizable"]);
});

test("K180: beside etcd's API, the age stays unlimited unless it is named, and an hour can be chosen", async () => {
  for (const [body, ageMaxMs] of [
    [{ revisions_max: 5 }, 0],
    [{ age_max_ms: 3_600_000 }, 3_600_000],
  ] as const) {
    const own = await createApi();
    const age = async () => (await own.get("/api/kv/retention")).json()["age_max_ms"];
    assert.equal(await age(), 3_600_000);
    const command = { kind: "set-client-address", member: "a", address: "a:2379" } as const;
    await own.service.write(command, { principal: { kind: "member" } });
    assert.equal(await age(), 0);
    const type = { "content-type": "application/json" };
    await own.send("PUT", "/api/kv/retention", type, JSON.stringify(body));
    assert.equal(await age(), ageMaxMs);
  }
});
