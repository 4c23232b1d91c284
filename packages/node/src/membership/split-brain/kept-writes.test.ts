import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, encodeEnvelope, KNOWN_STATE_LEVEL } from "@caucus/kv";
import { EMPTY_CONFIGURATION, type SnapshotMeta } from "@caucus/raft";
import { openMemoryStorage } from "@caucus/storage";
import { KvStateMachine } from "../../replica/kv-state-machine.ts";
import { stateWithLog, writeLines } from "./kept-writes.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

function linesOf(commands: readonly Command[]): readonly unknown[] {
  const { stateStore } = openMemoryStorage({ label: 1 });
  new KvStateMachine(stateStore).apply(
    commands.map((command, place) => {
      const index = place + 1;
      const data = encodeEnvelope({ session: undefined, leaderTimeMs: 1, command });
      const configuration = EMPTY_CONFIGURATION;
      const meta: SnapshotMeta = { index, term: 1, configuration, configurationIndex: 0 };
      return { entry: { index, term: 1, kind: "command", data }, meta };
    }),
  );
  const text = [...writeLines(stateStore)].join("");
  assert.ok(text === "" || text.endsWith("\n"));
  return text.split("\n").flatMap((line) => (line === "" ? [] : [JSON.parse(line)]));
}

test("N44: a line for each key is a body of /api/write, whatever bytes there are", () => {
  const lines = linesOf([
    { kind: "put", key: bytes('a\n"ü'), value: bytes("\uFEFFone\n") },
    { kind: "put", key: bytes("b"), value: new Uint8Array([0, 255, 10]) },
    { kind: "put", key: bytes("gone"), value: bytes("1") },
    { kind: "delete", key: bytes("gone") },
    { kind: "put", key: new Uint8Array([255]), value: bytes("") },
  ]);
  assert.deepEqual(lines, [
    { key: 'a\n"ü', value: "\uFEFFone\n", encoding: "utf-8" },
    { key: "b", value: "AP8K", encoding: "base64" },
    { key_base64: "/w==", value: "", encoding: "utf-8" },
  ]);
});

test("N44: all pages of a state are there, and none of an empty one", () => {
  const keys = Array.from({ length: 1_201 }, (_, index) => String(10_000 + index));
  const lines = linesOf(keys.map((key) => ({ kind: "put", key: bytes(key), value: bytes("v") })));
  assert.deepEqual(
    lines.map((line) => (line as { readonly key: string }).key),
    keys,
  );
  assert.deepEqual(linesOf([]), []);
});

test("N44: what the log holds beyond the applied state is kept, as nobody will confirm it any more", async () => {
  const { stateStore } = openMemoryStorage({ label: 1 });
  const commands: readonly Command[] = [
    { kind: "put", key: bytes("a"), value: bytes("1") },
    { kind: "put", key: bytes("b"), value: bytes("2") },
    { kind: "delete", key: bytes("a") },
  ];
  const log = commands.map((command, place) => {
    const data = encodeEnvelope({ session: undefined, leaderTimeMs: 1, command });
    return { index: place + 1, term: 1, kind: "command" as const, data };
  });
  const reader = {
    term: () => 1,
    // One entry at a time, as the log returns large entries.
    entries: (from: number) => log.slice(from - 1, from),
  };
  assert.deepEqual(
    await Promise.all(
      [1, 3].map(async (lastIndex) =>
        [...writeLines(await stateWithLog(stateStore, reader, lastIndex, async () => {}))].join(""),
      ),
    ),
    [
      '{"key":"a","value":"1","encoding":"utf-8"}\n',
      '{"key":"b","value":"2","encoding":"utf-8"}\n',
    ],
  );
  assert.equal([...writeLines(stateStore)].join(""), "", "the state itself is as it was");
});

/** The lines of an empty state whose log raises the state level, and then has the commands. */
async function replayed(
  level: number,
  commands: readonly Command[],
  pause = async () => {},
): Promise<string> {
  const all: readonly Command[] = [
    { kind: "report-state-level", level, members: ["a"] },
    { kind: "raise-state-level", level, members: ["a"] },
    ...commands,
  ];
  const log = all.map((command, at) => {
    const data = encodeEnvelope({ session: undefined, leaderTimeMs: 1, command });
    return { index: at + 1, term: 1, kind: "command" as const, data };
  });
  const reader = { term: () => 1, entries: (from: number) => log.slice(from - 1) };
  const { stateStore } = openMemoryStorage({ label: 1 });
  return [...writeLines(await stateWithLog(stateStore, reader, log.length, pause))].join("");
}

test("N44: a large deletion in the log is applied in turns", async (t) => {
  const puts = Array.from(
    { length: 5_000 },
    (_, at): Command => ({ kind: "put", key: bytes(`${at}`), value: bytes("v") }),
  );
  const deletion: Command = { kind: "delete-range", from: bytes("1"), to: undefined };
  const pause = t.mock.fn(async () => {});
  const text = await replayed(KNOWN_STATE_LEVEL, [...puts, deletion], pause);
  assert.equal(text, '{"key":"0","value":"v","encoding":"utf-8"}\n');
  assert.ok(pause.mock.callCount() > 0);
});

test("N2: an entry that this version can't apply is not left out of the saved writes", async () => {
  await assert.rejects(replayed(KNOWN_STATE_LEVEL + 1, []), { code: "unsupported" });
});
