/** Consul keeps no history, so its tokens must not find one here, whichever API they use. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { after, before, test } from "node:test";
import { freePorts } from "@caucus/base/testing";
import { type Endpoint, runCommand, scratchFolder, startCaucus } from "@caucus/cli/testing";
import { ConsulApi } from "../consul-api.ts";
import { type Secured, startSecured } from "./secured-cluster.ts";

interface Page {
  readonly entries: readonly { readonly key: string; readonly value: string }[];
  readonly revision: number;
}

/** As text, and in Base64. */
const SHOWS_OLD = new RegExp(`hunter|${btoa("hunter")}`);
let secured: Secured;
let member: Endpoint;
let etcd: Endpoint;
let token: string;
/** `app/gone` and `app/changed` had the old value then, and `app/same` its present one. */
let past: number;

const headersOf = (secret: string) => ({
  authorization: `Bearer ${secret}`,
  "content-type": "application/json",
});
const as = (secret: string, node = member) => new ConsulApi(node, headersOf(secret));
const put = async (key: string, value: string) => {
  await secured.as(secured.root).ok(`PUT kv/${key}`, value);
  return (await secured.as(secured.root).ask(`kv/${key}`)).index;
};

before(async () => {
  const apiAddress = `127.0.0.1:${(await freePorts(1))[0]}`;
  secured = await startSecured(["--etcd-addr", apiAddress]);
  member = secured.cluster.members.node(1);
  etcd = { apiAddress, tls: member.tls };
  await put("app/same", "kept");
  await put("app/changed", "hunter");
  past = await put("app/gone", "hunter");
  await put("app/changed", "new");
  await secured.as(secured.root).ok("DELETE kv/app/gone");
  const rules = 'key_prefix "" { policy = "write" } key_prefix "part/no" { policy = "deny" }';
  token = (await secured.tokenWith("app", rules)).secret;
});
after(() => secured[Symbol.asyncDispose]());

/** What a stream has sent once that matches `last`. `meanwhile` runs when it has begun. */
async function streamed(
  { apiAddress, tls }: Endpoint,
  secret: string,
  [path, body]: readonly [string, object?],
  last: RegExp,
  meanwhile?: () => Promise<unknown>,
): Promise<string> {
  const options = { method: body ? "POST" : "GET", headers: headersOf(secret), ca: tls?.ca };
  const sent = request(`https://${apiAddress}${path}`, { ...options, agent: false });
  const [answer] = (await once(sent.end(JSON.stringify(body)), "response")) as [IncomingMessage];
  await meanwhile?.();
  let text = "";
  for await (const part of answer) {
    text += part;
    if (last.test(text)) break;
  }
  return text;
}

test("N108: only a management token reads a value that is gone, in our API and in etcd's", async () => {
  const [key, prefix] = [btoa("app/gone"), { key: btoa("app/"), range_end: btoa("app0") }];
  const get = { op: "get", key: "app/gone", revision: past };
  const range = { request_range: { key, revision: past } };
  const write = { request_put: { key: btoa("app/other") } };
  for (const [node, status, line, body] of [
    [member, 403, `/api/kv/app/gone?revision=${past}`],
    [member, 403, `/api/kv/app/changed?revision=${past}`],
    [member, 410, `/api/kv?prefix=app/&revision=${past}`],
    [member, 410, `/api/kv?prefix=app/&limit=1&revision=${past}`],
    [member, 403, "POST /api/txn", { success: [get] }],
    [member, 403, "POST /api/txn", { success: [{ op: "put", key: "app/other", value: "" }, get] }],
    [etcd, 403, "POST /v3/kv/range", { key, revision: past }],
    [etcd, 400, "POST /v3/kv/range", { ...prefix, revision: past }],
    [etcd, 400, "POST /v3/kv/range", { ...prefix, revision: past, sort_target: "VALUE" }],
    [etcd, 403, "POST /v3/kv/txn", { success: [range] }],
    [etcd, 403, "POST /v3/kv/txn", { success: [write, { request_txn: { success: [range] } }] }],
  ] as const) {
    const says = `${line} ${JSON.stringify(body)}`;
    assert.match((await as(secured.root, node).ask(line, body)).text, SHOWS_OLD, says);
    const refused = await as(token, node).ask(line, body);
    assert.equal(refused.status, status, `${says}: ${refused.text}`);
    assert.doesNotMatch(refused.text, SHOWS_OLD, says);
  }
  const lines = new ConsulApi(member, { ...headersOf(token), accept: "application/x-ndjson" });
  await lines.refuses(410, /acl = /, `/api/kv?prefix=app/&revision=${past}`);
  await as(token).refuses(403, /backup/, "/api/backup");
  assert.equal((await as(token).ask(`/api/kv/app/same?revision=${past}`)).text, "kept");
  assert.match((await as(token).ask(`/api/kv?prefix=app/s&revision=${past}`)).text, /kept/);
});

test("N108: a watch from the past shows no value that is gone, and one from now on shows all", async () => {
  const watches = (from: number) =>
    [
      [member, [`/api/watch?prefix=app/&prev_kv=true&revision=${from}`]],
      [
        etcd,
        [
          "/v3/watch",
          {
            create_request: {
              ...{ key: btoa("app/"), range_end: btoa("app0") },
              ...{ prev_kv: true, start_revision: from },
            },
          },
        ],
      ],
    ] as const;
  for (const [node, asked] of watches(past)) {
    assert.match(await streamed(node, secured.root, asked, SHOWS_OLD), SHOWS_OLD);
    const text = await streamed(node, token, asked, /compact/);
    assert.match(text, /compact/);
    assert.doesNotMatch(text, SHOWS_OLD);
  }
  for (const [node, asked] of watches(past + 1)) {
    const text = await streamed(node, token, asked, /delete/i);
    assert.match(text, new RegExp(`(new|${btoa("new")}).*delete`, "is"));
    assert.doesNotMatch(text, SHOWS_OLD);
  }
  const [[, asked]] = watches(past + 1);
  assert.match(await streamed(member, token, asked, /delete/), /"previous_withheld":true/);
  await put("live", "zero");
  const change = async () => [await put("live", "one"), await put("live", "two")];
  const text = await streamed(member, token, ["/api/watch?key=live&prev_kv=true"], /two/, change);
  assert.match(text, /one.*zero.*two/s);
});

test("N108: a command that comes to an old value says why it is not shown", async (t) => {
  const folder = scratchFolder(t);
  writeFileSync(`${folder}/ca`, member.tls?.ca ?? "");
  writeFileSync(`${folder}/token`, token, { mode: 0o600 });
  const flags = `--endpoint https://${member.apiAddress} --ca-file ${folder}/ca --token-file ${folder}/token`;
  for (const line of [
    `list app/ --revision ${past}`,
    `watch app/ --revision ${past}`,
    "history app/gone",
  ]) {
    const { err } = await runCommand(`kv ${line} ${flags}`.split(" "));
    assert.match(err, /shown old values only if it has acl = "write"/, line);
    assert.doesNotMatch(err, /is compacted/, line);
  }
  await using watch = startCaucus(
    `kv watch app/ --previous --revision ${past + 1} ${flags}`.split(" "),
  );
  await watch.saw(/delete .*\(what it was is not shown to this token\)/);
});

test("N108: a list keeps its revision from page to page, and no longer", async () => {
  for (const key of ["a", "b", "c"]) await put(`page/${key}`, "hunter");
  const path = "/api/kv?prefix=page/&limit=1";
  const { revision } = await as(token).ok<Page>(path);
  for (const key of ["a", "b", "c"]) await put(`page/${key}`, "new");
  const { secret: other } = await secured.tokenWith("other", 'key_prefix "" { policy = "read" }');
  const next = (last: string) => `${path}&revision=${revision}&after=page/${last}`;
  await as(other).refuses(410, /compacted/, next("a"));
  await as(token).refuses(410, /compacted/, `/api/kv?from=app/&to=page0&revision=${revision}`);
  for (const last of ["a", "b"])
    assert.equal((await as(token).ok<Page>(next(last))).entries[0]?.value, "hunter");
  await as(token).refuses(410, /compacted/, next("b"));
});

test("N108: a long list of an earlier revision is judged to its last key", async () => {
  for (let batch = 0; batch < 50; batch++) {
    const sets = Array.from({ length: 60 }, (_, at) => ({
      Verb: "set",
      Key: `many/${batch}/${at}`,
    }));
    await secured.as(secured.root).ok(
      "PUT txn",
      sets.map((KV) => ({ KV })),
    );
  }
  const first = await put("many/z", "hunter");
  const list = (revision: number) => `/api/kv?prefix=many/&limit=1&revision=${revision}`;
  const second = await put("elsewhere", "");
  await put("elsewhere", "again");
  await as(token).ok(list(first));
  await secured.as(secured.root).ok("DELETE kv/many/z");
  await as(token).refuses(410, /compacted/, list(second));
});

test("N108: blocking queries and long lists go on while keys change", async () => {
  const [root, api] = [secured.as(secured.root), secured.as(token)];
  const sets = (name: string) =>
    Array.from({ length: 60 }, (_, at) => ({ KV: { Verb: "set", Key: `part/${name}${at}` } }));
  for (const name of ["a", "z"]) await root.ok("PUT txn", sets(name));
  const { index } = await api.ask("kv/part/?recurse");
  for (const value of ["1", "2"]) await put("part/no", value);
  assert.equal((await api.ask(`kv/part/?recurse&index=${index}&wait=100ms`)).index, index);
  for (const value of ["1", "2"]) await put("part/a0", value);
  assert.ok((await api.ask(`kv/part/?recurse&index=${index}`)).index > index);
  assert.equal((await api.ask(`kv/part/a0?raw&index=${index}`)).text, "2");
  for (let round = 0; round < 20; round++) {
    const [list] = await Promise.all([
      api.ok<unknown[]>("kv/part/?recurse"),
      root.ok("PUT kv/part/z9", `${round}`),
    ]);
    assert.equal(list.length, 120);
  }
});
