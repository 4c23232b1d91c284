/** The log of a node: its format, its level and its file. */

import { fstatSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import {
  CaucusError,
  type LogFields,
  type Logger,
  type LogLevel,
  type LogLevelSwitch,
  printable,
  terminalText,
} from "@caucus/base";
import { withDenial } from "@caucus/base/denied-access";
import { pino } from "pino";
import type PinoPretty from "pino-pretty";
import { ExitError, systemCode } from "../command/exit-codes.ts";

/** The part of a stream that logs need. */
export interface TextSink {
  /** True for a terminal. */
  readonly isTTY?: boolean;
  readonly fd?: number | undefined;
  write(text: string): unknown;
}

export interface ConsoleLoggerOptions {
  readonly level: LogLevel;
  readonly format: LogFormat;
  readonly colour: boolean;
  readonly sink: TextSink;
  /** systemd's `JOURNAL_STREAM`. If it names the sink, each line begins with its priority. */
  readonly journalStream?: string | undefined;
}

/** The priorities of syslog, by the levels of pino. The journal takes them off the lines. */
const PRIORITIES: Readonly<Record<number, string>> = { 20: "<7>", 30: "<6>", 40: "<4>", 50: "<3>" };

export interface ConsoleLogger extends Logger {
  readonly level: LogLevelSwitch;
}

/**
 * A {@link Logger} that uses pino. Writes readable lines, or one JSON object per line. The format
 * `auto` means readable lines on a terminal.
 */
export function createConsoleLogger(options: ConsoleLoggerOptions): ConsoleLogger {
  const { format, sink } = options;
  const readable = format === "pretty" || (format === "auto" && sink.isTTY === true);
  const print = readable ? createLinePrinter(options.colour) : terminalText;
  const hasPriorities = isJournal(options);
  const write = (line: string): void => {
    const priority = hasPriorities ? PRIORITIES[JSON.parse(line).level] : undefined;
    sink.write(`${priority ?? ""}${print(line)}`);
  };
  const log = pino(
    { level: options.level, base: null, timestamp: pino.stdTimeFunctions.isoTime },
    { write },
  );
  const level = {
    configured: options.level,
    current: options.level,
    set(to: LogLevel): void {
      // Whatever the two levels are, the log must say why it has become so quiet or so busy.
      log.level = "info";
      log.info({ from: level.current, to }, "the log level was changed");
      log.level = to;
      level.current = to;
    },
  };
  return {
    level,
    debug: (message: string, fields?: LogFields) => log.debug(fields, message),
    info: (message: string, fields?: LogFields) => log.info(fields, message),
    warn: (message: string, fields?: LogFields) => log.warn(fields, message),
    error: (message: string, fields?: LogFields) => log.error(fields, message),
  };
}

/** A process inherits the variable even if its output goes elsewhere. */
export function isJournal({
  journalStream,
  sink,
}: Pick<ConsoleLoggerOptions, "journalStream" | "sink">): boolean {
  if (journalStream === undefined || sink.fd === undefined) return false;
  const { dev, ino } = fstatSync(sink.fd, { bigint: true });
  return journalStream === `${dev}:${ino}`;
}

/** Until `ended`, SIGUSR2 switches to debug and back. */
export function switchOnSignal(level: LogLevelSwitch, ended: AbortSignal): void {
  const usual = level.configured === "debug" ? "info" : level.configured;
  const toggle = (): void => level.set(level.current === "debug" ? usual : "debug");
  process.on("SIGUSR2", toggle);
  ended.addEventListener("abort", () => process.off("SIGUSR2", toggle));
}

/**
 * Opens a log file that writes each line immediately. Creates the file and its directory if
 * missing. If a later write fails, reports it once to `fallback`, and the program continues. Until
 * `ended`, SIGHUP opens the path again; if that fails, the log stays in the file that it has.
 * @throws ExitError that names the file
 */
export function openLogFile(path: string, fallback: TextSink, ended?: AbortSignal): TextSink {
  const say = (error: unknown): string => {
    const reason = systemCode(error) ?? String(error);
    return withDenial(`--log-file ${JSON.stringify(path)} can't be written (${reason})`, error);
  };
  const open = (): ReturnType<typeof pino.destination> => {
    try {
      let isSaid = false;
      return pino
        .destination({ dest: resolve(path), mkdir: true, sync: true })
        .on("error", (error: unknown) => {
          if (!isSaid) fallback.write(`caucus: ${say(error)}\n`);
          isSaid = true;
        });
    } catch (thrown) {
      throw new ExitError("usage", say(thrown), thrown);
    }
  };
  let file = open();
  const reopen = (): void => {
    try {
      const old = file;
      file = open();
      old.destroy();
    } catch (thrown) {
      fallback.write(
        `caucus: ${CaucusError.from(thrown).message}; the log stays in the old file\n`,
      );
    }
  };
  if (ended !== undefined) {
    process.on("SIGHUP", reopen);
    ended.addEventListener("abort", () => process.off("SIGHUP", reopen));
  }
  return { write: (text) => file.write(text) };
}

/** Makes one JSON log line readable; any other text is only escaped. */
export function createLinePrinter(colour: boolean): (line: string) => string {
  // Loaded on demand: nodes that log JSON, as all do without a terminal, start sooner without it.
  const pinoPretty: typeof PinoPretty = createRequire(import.meta.url)("pino-pretty");
  const pretty = pinoPretty.prettyFactory({
    colorize: colour,
    singleLine: true,
    ignore: "pid,hostname",
    translateTime: "SYS:HH:MM:ss.l",
  });
  return (line) => {
    const fields = printableFields(line);
    return fields === undefined ? terminalText(line) : pretty(fields);
  };
}

/** The texts are escaped before colours are added, which could not be told from those of a user. */
function printableFields(line: string): object | undefined {
  if (!line.startsWith("{")) return undefined;
  try {
    return JSON.parse(line, (_name, value: unknown) =>
      typeof value === "string" ? printable(value) : value,
    );
  } catch {
    return undefined;
  }
}

/** Whether to write colours: only on a terminal, and only if NO_COLOR is not set. */
export function wantsColour(sink: TextSink, noColour: string | undefined): boolean {
  return sink.isTTY === true && (noColour === undefined || noColour === "");
}

export type LogFormat = "auto" | "pretty" | "json";
