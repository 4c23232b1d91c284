/**
 * Extra fields of a log line. Values are primitives, so every sink can print them. Names that every
 * JSON line already has are forbidden: a second `level` would give the line the wrong severity.
 */
export type LogFields = Readonly<Record<string, string | number | boolean | undefined>> & {
  readonly level?: never;
  readonly time?: never;
  readonly msg?: never;
};

/** Structured log sink. Implementations never throw. */
export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
}

/** From the most lines to the fewest. */
export const LOG_LEVELS = ["debug", "info", "warn", "error", "silent"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/** Changes the level of a logger while it runs. */
export interface LogLevelSwitch {
  /** The level that the process started with. */
  readonly configured: LogLevel;
  readonly current: LogLevel;
  set(level: LogLevel): void;
}

/** Drops everything; the default of libraries and tests. */
export const silentLogger: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
};
