/** The independent HPACK is that of nghttp2, which uses the dynamic table and the Huffman code. */
import assert from "node:assert/strict";
import { once } from "node:events";
import * as http2 from "node:http2";
import { test } from "node:test";
import { createSeededRng, nextInteger } from "@caucus/base";
import { type CallStream, type Headers, trailersOf } from "../src/index.ts";
import { encodeHeaders, HeaderDecoder } from "../src/wire/hpack.ts";
import { withServer } from "./loopback.ts";

const hex = (text: string) => Buffer.from(text.replaceAll(" ", ""), "hex");

function* randomFields(count: number): Generator<Record<string, string>> {
  const rng = createSeededRng(7_541);
  const below = (bound: number) => nextInteger(rng, bound);
  const bytes = [9, ...Array.from({ length: 224 }, (_, at) => 32 + at)].filter((it) => it !== 127);
  const letters = bytes.map((byte) => String.fromCharCode(byte));
  const names = ["authorization", "user-agent", "via", "a", "x-1_2", "n".repeat(200)];
  const values = ["", "v".repeat(126), "v".repeat(127), "v".repeat(255)];
  // Among enough short codes, a long one is compressed too.
  for (const letter of letters) yield { a: `00000000${letter}00000000` };
  for (let left = count; left > 0; left--) {
    const odds = [1, 20][below(2)] as number;
    const letter = () => (below(odds) === 0 ? letters[below(letters.length)] : "e");
    values.push(`<${Array.from({ length: below(2 ** below(14)) }, letter).join("")}>`);
    const value = () => values.at(below(2) === 0 ? below(4) : -1 - below(4)) as string;
    yield Object.fromEntries(names.filter(() => below(2) === 0).map((name) => [name, value()]));
  }
}

test("F3: random headers cross to nghttp2 and back unchanged, while the table's size changes", () => {
  let heard: Record<string, string> = {};
  const accept = (stream: CallStream, headers: Headers) => {
    heard = Object.fromEntries([...headers].filter(([name]) => !/^(:|content-type)/.test(name)));
    stream.finish(trailersOf({ code: 0, message: "" }, heard));
  };
  return withServer({ accept }, async ({ dial }) => {
    const session = http2.connect("http://test", { createConnection: dial }).on("error", () => {});
    const head = { ":method": "POST", ":path": "/", "content-type": "application/grpc" };
    let count = 0;
    for (const fields of randomFields(200)) {
      if (++count % 50 === 0) session.settings({ headerTableSize: (count % 150) * 100 });
      const [answer] = await once(session.request({ ...head, ...fields }).end(), "response");
      assert.deepEqual(heard, fields);
      assert.deepEqual(
        Object.entries(answer).filter(([name]) => !/^(:|content-type|grpc-)/.test(name)),
        Object.entries(fields),
      );
    }
  });
});

test("F3: a block that breaks RFC 7541 is an error of compression", () => {
  const blocks = {
    "index 0": "80",
    "an index beyond the table": "be",
    "an evicted entry": "3f04 40 0161 0162 40 0163 0164 bf",
    "a table above 4,096 bytes": "3f e2 1f",
    "a size after a field": "82 20",
    "an endless integer": "ff 80 80 80 80 80 00",
    "a missing integer": "ff",
    "a missing text": "00 05 61",
    "padding with zeros": "01 81 00",
    "padding of a whole byte": "01 81 ff",
    "the end-of-string symbol": "01 84 ff ff ff ff",
  };
  for (const [name, block] of Object.entries(blocks))
    assert.throws(() => new HeaderDecoder().decode(hex(block)), { code: 9 }, name);
});

test("F4: fields that break RFC 9113 are malformed, also when they come from the table", () => {
  const bad = [{ A: "" }, { "": "" }, { "a b": "" }, { a: "\n" }, { a: "\0" }, { connection: "" }];
  for (const fields of [...bad, { a: "", ":path": "/" }])
    assert.equal(new HeaderDecoder().decode(encodeHeaders(fields)), "malformed");
  const decoder = new HeaderDecoder();
  for (const block of ["84 84", "40 0141 00", "be", "0f2f 00"])
    assert.equal(decoder.decode(hex(block)), "malformed", block);
});

test("F7: a long name in the table is examined once, however often a block repeats it", (t) => {
  const decoder = new HeaderDecoder();
  decoder.decode(Buffer.concat([hex("40 7f a1 1e"), Buffer.alloc(4_000, "a"), hex("00")]));
  const block = Buffer.alloc(3_000, hex("0f 2f 00"));
  const { mock } = t.mock.method(RegExp.prototype, "test");
  const headers = decoder.decode(block);
  const examined = mock.calls.reduce((sum, call) => sum + call.arguments[0].length, 0);
  mock.restore();
  assert.equal(headers, "too large");
  assert.ok(examined <= block.length, `${examined} bytes were examined`);
});

test("F3: a repeated block is decoded once, until the table changes", () => {
  const decoder = new HeaderDecoder();
  const fieldsOf = (text: string) => Object.fromEntries(decoder.decode(hex(text)) as Headers);
  const [keepA, keepB, newest, third] = ["40 0161 0131", "40 0162 0132", "be", "c0"];
  fieldsOf(keepA);
  assert.deepEqual(fieldsOf(newest), { a: "1" });
  assert.equal(decoder.decode(hex(newest)), decoder.decode(hex(newest)));
  fieldsOf(keepB);
  fieldsOf(keepB);
  assert.deepEqual([fieldsOf(newest), fieldsOf(third)], [{ b: "2" }, { a: "1" }]);
  fieldsOf("20");
  assert.throws(() => fieldsOf(newest), /an index is wrong/);

  const reused = hex("82");
  decoder.decode(reused);
  assert.deepEqual(decoder.decode(reused.fill(0x83)), new Map([[":method", "POST"]]));
});
