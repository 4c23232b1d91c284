/** `caucus import` of what other programs have written. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { checkedKeys, type Format, readInput } from "@caucus/migrate";
import { runCommand } from "../testing/run-command.ts";
import { withClient } from "../testing/served-client.ts";

async function read(
  file: string,
  content: string | Buffer,
  format: Format | "auto" = "auto",
): Promise<{ keys: Record<string, string>; notes: string }> {
  const input = await readInput(Readable.from([Buffer.from(content)]), file, format);
  const keys: [string, string][] = [];
  for await (const { key, value } of checkedKeys(input.keys, {
    ...input,
    prefix: "",
    mayRepeat: false,
  })) {
    keys.push([`${key}`, `${value}`]);
  }
  return {
    keys: Object.fromEntries(keys),
    notes: [...Object.values(input.notes.losses).flat(), ...input.notes.lines].join("\n"),
  };
}

const ETCD = `{"header":{"cluster_id":14841639068965178418,"revision":4},"kvs":[
{"key":"L2E=","create_revision":2,"mod_revision":2,"version":1,"value":"Ymx1ZQ=="},{"key":"L2I="},
{"key":"L2M=","value":"MQ==","lease":7587883297143456773}],"more":true,"count":9}`;
const CONSUL = `[
\t{"key": "app/", "flags": 0, "value": ""},
\t{"key": "app/ü", "flags": 18446744073709551615, "value": "Ymx1ZQ=="}
]`;

const CONSUL_API = [
  { LockIndex: 0, Key: "app/", Flags: 0, Value: null, CreateIndex: 1, ModifyIndex: 1 },
  { LockIndex: 1, Key: "app/c", Flags: 0, Value: "Ymx1ZQ==", Session: "s", ModifyIndex: 2 },
];
const asLines = (entries: readonly object[]): string =>
  entries.map((one) => JSON.stringify(one)).join("\n");

const SAMPLES: readonly (readonly [
  file: string,
  text: string,
  keys: Record<string, string>,
  notes: RegExp,
])[] = [
  ["named.yaml", '\n{"version":1,"key":"a","value":"1"}\n', { a: "1" }, /^$/],
  ["-", ETCD, { "/a": "blue", "/b": "" }, /only 3 of its 9 keys.*\n.*lease are left out.*"\/c"$/],
  ["-", '{"header":{"revision":1}}', {}, /has no keys/],
  ["-", JSON.stringify(CONSUL_API), { "app/": "", "app/c": "blue" }, /not locked, .*: "app\/c"$/],
  ["a.json", JSON.stringify(CONSUL_API, null, 2), { "app/": "", "app/c": "blue" }, /not locked/],
  ["-", '{"key":"L2E=","value":"1","encoding":"utf-8","mod_revision":2}', { "L2E=": "1" }, /^$/],
  ["-", CONSUL, { "app/": "", "app/ü": "blue" }, /^$/],
  ["-", '[{"key":"a","flags":0.0,"value":""}]', { a: "" }, /^$/],
  ["-", '[{"key":"a","flags":3304740253564472300,"value":""}]', { a: "" }, /rounded.*"a"$/],
  [
    "a.json",
    '{"db":{"id":12345678901234567890,"f":1.10,"on":true}, // why\n"h":["a\\n",{"b":null}],"e":{},"__proto__":1,}',
    {
      "db/id": "12345678901234567890",
      "db/f": "1.10",
      "db/on": "true",
      "h/0": "a\n",
      "h/1/b": "null",
      e: "{}",
      ["__proto__"]: "1",
    },
    /list.*"h"\n.*null.*"h\/1\/b"\n.*empty.*"e"$/,
  ],
  [
    "a.yml",
    "---\nno: no\nmode: 010\nday: 2026-01-02\nv: !!float 1.10\nnone:\nbase: &b {x: 1, y: 2}\ndev:\n  <<: *b\n  y: '3'\ntext: |\n  a\n  b\nraw: !!binary aGk=\nl: [~]\n---\n",
    {
      no: "no",
      mode: "010",
      day: "2026-01-02",
      v: "1.10",
      none: "",
      "base/x": "1",
      "base/y": "2",
      "dev/x": "1",
      "dev/y": "3",
      text: "a\nb\n",
      raw: "hi",
      "l/0": "~",
    },
    /null.*"none" and 1 more/,
  ],
  [
    ".env.local",
    "# top\nexport A = 010 # note\nB=\nC='a#b\\n$x'\nD=\"one\ntwo\\n\"\n\nE=$HOME/x=y\nF= # none\nG=it's \"so\"\nH='a\\' # it's",
    {
      A: "010",
      B: "",
      C: "a#b\\n$x",
      D: "one\ntwo\n",
      E: "$HOME/x=y",
      F: "",
      G: 'it\'s "so"',
      H: "a\\",
    },
    /not expanded.*"E"$/,
  ],
];

test("each format is read as it is written, also as Windows saves it, and what differs is said", async () => {
  for (const [file, text, keys, notes] of SAMPLES) {
    const windows = `\uFEFF${text.replaceAll("\n", "\r\n")}`;
    for (const content of [
      text,
      text.replaceAll("\n", "\r"),
      windows,
      Buffer.from(windows, "utf16le"),
    ]) {
      const found = await read(file, content);
      assert.deepEqual(found.keys, keys);
      assert.match(found.notes, notes);
    }
  }
});

test("what is uncertain or damaged is refused with its place, and without its value", async () => {
  const laughs = Array.from(
    { length: 9 },
    (_, at) => `a${at + 1}: &a${at + 1} [${`*a${at},`.repeat(9)}]`,
  );
  for (const [file, content, message] of [
    ["-", "", /it is empty/],
    [".env", "\uFEFF\r\n", /it is empty/],
    ["-", asLines(CONSUL_API), /from Consul; import the whole/],
    ["a.yaml", '[{"Key":"a","Value":"Ymx1ZQ=="}]', /from Consul; import the whole/],
    ["-", asLines(JSON.parse(ETCD).kvs), /line 1: this entry is from etcd/],
    ["a.json", JSON.stringify(JSON.parse(ETCD).kvs), /from etcd; import the whole/],
    ["-", '{"key":"L2E=","value":"Ymx1ZQ=="}', /in base64, like those of etcd/],
    ["a.json", '{"action":"get","node":{"dir":true}}', /v2 API/],
    ["a.txt", "A=hidden", /not certain: it looks like env; give --format/],
    ["-", '{"a":"hidden"}', /not certain: it looks like json/],
    ["a.json", '[{"Key":"a","Value":"hidden"}]', /not certain: it looks like keys and values/],
    ["a.json", '{\n"key":"a",\n"value":"hidden"}', /not certain: it looks like keys and values/],
    ["a.json", ETCD.slice(0, -9), /may be cut off/],
    ["a.json", CONSUL.slice(0, -9), /may be cut off/],
    ["-", '{"key":"a","flags":0,"value":"hidden"}', /line 1: .* from Consul/],
    ["-", CONSUL.replace("615", "616"), /entry 2: flags must be an integer from 0 to/],
    ["-", CONSUL.replace("18446744073709551615", "1.8e19"), /entry 2: flags must be/],
    ["-", '{"key":"a","value":"hidden","flags":"-1"}', /line 1: flags must be/],
    ["-", '[{"key":"a","value":"hidden","flags":"1"}]', /looks like keys and values/],
    ["-", CONSUL.replace("Ymx1ZQ==", "hidden"), /entry 2: value must be a string in base64/],
    ["-", CONSUL.replace("app/ü", "app/"), /entries 1 and 2 have the same key "app\/"/],
    ["a.json", `// saved\n${ETCD}`, /not certain: .* comments/],
    ["a.json", `// saved\n${CONSUL}`, /not certain: .* comments/],
    ["a.yaml", "a:\u00a01\nb: 2", /line 1: .* no-break space/],
    ["a.gz", gzipSync("{}"), /compressed with gzip/],
    ["a.json", '{"a":{"x":1},\n"a":{"y":1}}', /line 2: the name "a" is also on line 1/],
    ["a.json", '{"a":{"b":1},\n"a/b":2}', /lines 1 and 2 have the same key "a\/b"/],
    ["a.json", '{\n"a": hidden}', /line 2: it must be one JSON document/],
    ["a.json", '{"a":"\\ud800"}', /line 1: .* surrogate/],
    ["a.json", '{"a":'.repeat(20_000), /at most 100 levels/],
    ["a.yaml", "a: 1\n---\nb: 2", /line 3: a second document/],
    ["a.yaml", "a: 1\nb: !vault hidden", /line 2: the tag "!vault"/],
    ["a.yaml", "a: {{ hidden }}", /line 1: a name must be text/],
    ["a.yaml", "a:\n\tb: hidden", /line 2: it is not valid YAML/],
    ["a.yaml", "a: &x [*x]", /line 1: an alias must/],
    ["a.yaml", "A=hidden", /not a single value/],
    ["a.yaml", [`a0: &a0 ${"x".repeat(100_000)}`, ...laughs].join("\n"), /there must be at most/],
    [".env", "A=1\nhidden", /line 2: it must be NAME=VALUE/],
    [".env", "A='1\n'\nA=2", /lines 1 and 3 have the same key "A"/],
    [".env", "A=hidden#1", /line 1: A: .* # begins a comment/],
    [".env", 'A="hidden\nB=1', /line 1: A: the quote is not closed/],
    [".env", 'A="a"hidden', /only a comment may follow/],
    [".env", 'A="C:\\hidden"', /use single quotes/],
  ] as const) {
    await assert.rejects(read(file, content), (thrown: Error) => {
      assert.match(thrown.message, message);
      return !thrown.message.includes("hidden");
    });
  }
});

test("--dry-run shows what --format and --prefix make, and ends as the import would", (t) =>
  withClient(async (client, endpoint) => {
    const directory = mkdtempSync(join(tmpdir(), "caucus-formats-"));
    t.after(() => rmSync(directory, { recursive: true }));
    const file = join(directory, "settings");
    writeFileSync(file, "A=1\nB=$C\n");
    const run = async (...more: string[]): Promise<string> => {
      const argv = ["import", file, "--format", "env", "--prefix", "app/", "--endpoint", endpoint];
      const { code, err, out } = await runCommand([...argv, ...more]);
      return `${code} ${out}${err}`;
    };
    const { revision } = await client.write("app/A", "old");
    assert.match(
      await run("--dry-run"),
      /^11 refuse {2}app\/A {2}1\ncreate {2}app\/B {2}\$C\n.*note.*exists already/s,
    );
    assert.match(await run("--dry-run", "--existing", "keep"), /^0 keep .*would import 1 key;/s);
    assert.equal((await client.list("")).revision, revision);
    assert.match(
      await run("--existing", "overwrite"),
      /^0 imported 2 keys\ncaucus: note: variables/,
    );
    assert.equal((await client.get("app/B"))?.value, "$C");
  }));

test("values that are still base64 are pointed out", () =>
  withClient(async (_, endpoint) => {
    const errOf = async (text: string): Promise<string> =>
      (await runCommand(["import", "-", "--endpoint", endpoint], { stdin: Buffer.from(text) })).err;
    assert.match(await errOf('{"key":"a","value":"Ymx1ZQ=="}'), /look like base64/);
    assert.equal(await errOf('{"key":"b","value":"blue"}'), "");
  }));

test("E19: a dump that is incomplete or damaged is imported only if that loss is accepted", () =>
  withClient(async (client, endpoint) => {
    const run = async (dump: string, ...more: string[]): Promise<string> => {
      const argv = ["import", "-", "--existing=overwrite", "--endpoint", endpoint, ...more];
      const { code, err } = await runCommand(argv, { stdin: Buffer.from(dump) });
      return `${code} ${err}`;
    };
    for (const [dump, kind, why] of [
      [ETCD, "keys", "only 3 of its 9 keys"],
      ['[{"key":"a","flags":3304740253564472300,"value":""}]', "flags", "were rounded"],
      ['[{"key":"a","flags":0,"value":"","namespace":"team"}]', "keys", "no namespaces"],
    ] as const) {
      const { revision } = await client.list("");
      const refusal = new RegExp(
        `^11 .*\\n  ${kind}: [^\\n]*${why}.*--accept-losses \\S*${kind}`,
        "s",
      );
      for (const more of [[], ["--dry-run"], ["--accept-losses=access"]])
        assert.match(await run(dump, ...more), refusal);
      assert.equal((await client.list("")).revision, revision);
      assert.match(
        await run(dump, `--accept-losses=${kind}`),
        new RegExp(`^0 .*ACCEPTED, .*${why}`),
      );
    }
  }));

test("a dump that may well be whole is imported, with a note on what else it may be", () =>
  withClient(async (client, endpoint) => {
    const ofEtcd = (rest: string): string => `{"header":{"revision":6}${rest}}`;
    for (const [dump, keys, note] of [
      [ofEtcd(',"kvs":[{"key":"YQ==","value":"MQ=="}],"count":4'), ["a=1"], /1 of .* 4 .*filter/],
      [ofEtcd(',"count":4'), [], /0 of .* 4 .*filter/],
      [ofEtcd(',"kvs":[{"key":"YQ=="}],"count":1'), ["a="], /--keys-only/],
      [ofEtcd(""), [], /has no keys/],
      ["[]", [], /has no keys/],
      ['[{"key":"a","flags":1767225600000000000,"value":""}]', ["a=1767225600000000000"], /jq/],
    ] as const) {
      const argv = ["import", "-", "--endpoint", endpoint];
      const { code, err } = await runCommand(argv, { stdin: Buffer.from(dump) });
      const { entries } = await client.list("");
      const found = entries.map(({ flags = "", key, value }) => `${key}=${value}${flags}`);
      assert.deepEqual([code, found], [0, keys], err);
      assert.match(err, note);
      await client.delete("a");
    }
  }));

test("the advice for one key that exists says that overwriting takes all", () =>
  withClient(async (client, endpoint) => {
    await client.write("a", "1");
    const stdin = Buffer.from('{"key":"a","value":"2"}');
    const { err } = await runCommand(["import", "-", "--endpoint", endpoint], { stdin });
    assert.match(err, /--existing overwrite replaces every /);
  }));
