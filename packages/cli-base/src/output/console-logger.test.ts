import assert from "node:assert/strict";
import {
  fstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import {
  type ConsoleLoggerOptions,
  createConsoleLogger,
  createLinePrinter,
  openLogFile,
  wantsColour,
} from "./console-logger.ts";

function linesOf(options: Omit<ConsoleLoggerOptions, "sink">, isTTY = false): readonly string[] {
  const lines: string[] = [];
  const sink = { isTTY, write: (text: string) => lines.push(text) };
  const logger = createConsoleLogger({ ...options, sink });
  logger.debug("a debug line");
  logger.info("an info line", { index: 7, peer: undefined });
  logger.error("an error line");
  return lines;
}

const ESCAPE = "\u001b";

describe("createConsoleLogger", () => {
  it("writes one JSON object per line, with the time and without pid and host", () => {
    const lines = linesOf({ level: "info", format: "auto", colour: false });
    assert.equal(lines.length, 2);
    const { time, ...rest } = JSON.parse(lines[0] ?? "") as Record<string, unknown>;
    assert.match(String(time), /^\d{4}-\d\d-\d\dT/);
    assert.deepEqual(rest, { level: 30, index: 7, msg: "an info line" });
  });

  it("gives the journal the priority of each level", () => {
    const { dev, ino } = fstatSync(1, { bigint: true });
    let text = "";
    const sink = { fd: 1, write: (line: string) => (text += line.slice(0, 4)) };
    const options = { level: "debug", format: "auto", colour: false, sink } as const;
    const logger = createConsoleLogger({ ...options, journalStream: `${dev}:${ino}` });
    for (const level of ["debug", "info", "warn", "error"] as const) logger[level]("a line");
    assert.equal(text, "<7>{<6>{<4>{<3>{");
  });

  it("is readable on a terminal, coloured only if told", () => {
    const [plain = ""] = linesOf({ level: "info", format: "auto", colour: false }, true);
    assert.match(plain, /^\[\d\d:\d\d:\d\d\.\d{3}\] INFO: an info line \{"index":7\}\n$/);
    const [coloured = ""] = linesOf({ level: "info", format: "pretty", colour: true });
    assert.ok(coloured.includes(ESCAPE));
  });

  it("lets no text of others steer a terminal or begin a line, in either format", () => {
    const bad = `a${ESCAPE}[8m\u009b\u202e\r\nb`;
    const [json = "", pretty = ""] = (["json", "pretty"] as const).map((format) => {
      let log = "";
      const sink = { write: (text: string) => (log += text) };
      const logger = createConsoleLogger({ level: "info", format, colour: false, sink });
      logger.warn(bad, { key: bad, name: bad, error: bad });
      return log;
    });
    for (const log of [json, pretty]) assert.doesNotMatch(log, /[^\n -~]|\n\s*b/);
    assert.deepEqual([JSON.parse(json).msg, JSON.parse(json).key], [bad, bad]);
    assert.ok(pretty.includes(String.raw`{"key":"a\u001b[8m\u009b\u202e\r\nb"}`), pretty);
  });

  it("keeps to its level", () => {
    const count = (level: ConsoleLoggerOptions["level"]): number =>
      linesOf({ level, format: "json", colour: false }).length;
    assert.deepEqual([count("debug"), count("error"), count("silent")], [3, 1, 0]);
  });
});

describe("openLogFile", () => {
  const directory = mkdtempSync(join(tmpdir(), "caucus-test-"));
  after(() => rmSync(directory, { recursive: true }));
  const nobody = { write: (text: string) => assert.fail(text) };

  it("appends each line at once, as JSON, and makes the directory", () => {
    const file = join(directory, "logs", "deep", "n.log");
    for (const text of ["one", "two"]) {
      const sink = openLogFile(file, nobody);
      createConsoleLogger({ level: "info", format: "auto", colour: false, sink }).info(text);
    }
    const entries = readFileSync(file, "utf8").trimEnd().split("\n");
    assert.deepEqual(
      entries.map((line) => (JSON.parse(line) as { msg: string }).msg),
      ["one", "two"],
    );
  });

  it("opens its path again on SIGHUP, and keeps the old file if it can't", () => {
    const file = join(directory, "rotated.log");
    const ended = new AbortController();
    const before = process.listenerCount("SIGHUP");
    let said = "";
    const sink = openLogFile(file, { write: (text) => (said += text) }, ended.signal);
    sink.write("a");
    renameSync(file, `${file}.1`);
    process.emit("SIGHUP");
    sink.write("b");
    renameSync(file, `${file}.2`);
    mkdirSync(file);
    process.emit("SIGHUP");
    sink.write("c");
    ended.abort();
    assert.deepEqual(
      [1, 2].map((at) => readFileSync(`${file}.${at}`, "utf8")),
      ["a", "bc"],
    );
    assert.match(said, /EISDIR.*stays in the old file/);
    assert.equal(process.listenerCount("SIGHUP"), before);
  });

  it("names a file that can't be written", () => {
    writeFileSync(join(directory, "file"), "");
    for (const [path, reason] of [
      [directory, "EISDIR"],
      [join(directory, "file", "n.log"), "E(EXIST|NOTDIR)"],
    ] as const) {
      const message = new RegExp(`^--log-file ".*" can't be written \\(${reason}\\)$`);
      assert.throws(() => openLogFile(path, nobody), { exit: "usage", message });
    }
  });
});

describe("createLinePrinter", () => {
  it("leaves text that is no log line as it is", () => {
    const print = createLinePrinter(false);
    assert.equal(print("caucus: a reason"), "caucus: a reason");
    assert.equal(print("{ not JSON").trimEnd(), "{ not JSON");
    assert.match(print('{"level":40,"time":0,"msg":"x"}'), /WARN: x/);
  });
});

describe("wantsColour", () => {
  it("is for terminals, unless NO_COLOR is set", () => {
    const sink = { write: () => undefined };
    assert.equal(wantsColour({ ...sink, isTTY: true }, undefined), true);
    assert.equal(wantsColour({ ...sink, isTTY: true }, ""), true);
    assert.equal(wantsColour({ ...sink, isTTY: true }, "1"), false);
    assert.equal(wantsColour(sink, undefined), false);
  });
});
