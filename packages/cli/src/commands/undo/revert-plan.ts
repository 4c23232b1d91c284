/**
 * The plan of a revert on disk: a private folder with its steps, one in each line, and a small file that
 * says how far they have come. The steps hold their values, so no compaction can stop a revert half way.
 */

import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { mkdtemp, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { CaucusError } from "@caucus/base";
import { makeDirectory, saveWhole, syncDirectory } from "@caucus/base/private-files";
import {
  type Environment,
  ExitError,
  isDiskFull,
  readTextFile,
  systemCode,
} from "@caucus/cli-base";
import type { Selection } from "./key-source.ts";
import type { Step } from "./revert-steps.ts";

const FORMAT = 1;
const DRAFT = "draft-of-";
const [STEPS_FILE, STATE_FILE] = ["steps.ndjson", "state.json"];
const WRITE_CHARACTERS: number = 256 * 1_024;

export interface PlanHead {
  /** The options that named the past, as they were typed. */
  readonly request: string;
  /** The arguments that named the keys, for people. Absent in a plan of 0.6.0. */
  readonly keys?: string;
  /** Absent without a backup, and in a plan of 0.6.0. */
  readonly backupDigest?: string | undefined;
  readonly pastRevision: number;
  /** That revision with its date, for people. Absent in a plan of 0.6.0. */
  readonly pastText?: string;
  readonly seenRevision: number;
  /** Whether each key gets a revision of its own. */
  readonly isOneByOne: boolean;
  /** Absent in a plan of 0.7.0 or older. */
  readonly isOnlyMissing?: boolean;
}

export interface Progress {
  /** How many of the steps that write are done, and how many of those have found their key changed. */
  readonly done: number;
  readonly conflicts: number;
  /** Whether the writes have effects outside the store. Absent in a plan of 0.7.0 or older. */
  readonly isIrreversible?: boolean;
  /** The session of the next transaction, which may have been sent already. */
  readonly session?: { readonly id: number; readonly sequence: number } | undefined;
}

interface PlanState extends PlanHead, Progress {
  readonly format: number;
  readonly counts: Readonly<Record<Step["action"], number>>;
  readonly sha256: string;
}

export function planDirectory(
  given: string | undefined,
  { HOME, LOCALAPPDATA, XDG_STATE_HOME }: Environment,
): string {
  const root = XDG_STATE_HOME || (HOME && join(HOME, ".local", "state")) || LOCALAPPDATA;
  const directory = given ?? (root && join(root, "caucus"));
  if (!directory) throw new ExitError("usage", "the plan needs --plan-dir, or the variable HOME");
  return directory;
}

/** The same keys of a cluster have one plan, so the same command finds it again. */
export function planPath(
  cluster: string,
  selections: readonly [Selection, ...Selection[]],
  directory: string,
): string {
  // One prefix keeps the name that 0.6.0 gave its plan.
  const [{ isExact, prefix }, other] = selections;
  const keys = isExact || other ? JSON.stringify(selections) : `\n${prefix}`;
  const name = createHash("sha256").update(`${cluster}${keys}`).digest("hex").slice(0, 16);
  return join(directory, `revert-${name}`);
}

export class RevertPlan {
  readonly madeAtMs: number;
  #path: string;
  #state: PlanState;

  private constructor(path: string, state: PlanState, madeAtMs: number) {
    this.madeAtMs = madeAtMs;
    this.#path = path;
    this.#state = state;
  }

  /** Writes a draft beside `path`. No later run resumes it until it is adopted. */
  static async draft(
    path: string,
    head: PlanHead,
    steps: AsyncIterable<Step>,
  ): Promise<RevertPlan> {
    const folder = await makeDirectory(dirname(path))
      .then(() => mkdtemp(join(dirname(path), `${DRAFT}${basename(path)}-`)))
      .catch((thrown: unknown) => cannotWrite(path, thrown));
    const counts = { create: 0, overwrite: 0, delete: 0, leave: 0 };
    const hash = createHash("sha256");
    async function* pieces(): AsyncGenerator<string> {
      let text = "";
      for await (const step of steps) {
        counts[step.action]++;
        const line = `${JSON.stringify(step)}\n`;
        hash.update(line);
        text += line;
        if (text.length < WRITE_CHARACTERS) continue;
        yield text;
        text = "";
      }
      yield text;
    }
    try {
      await writePrivate(join(folder, STEPS_FILE), pieces());
    } catch (thrown) {
      await rm(folder, { recursive: true, force: true });
      throw thrown;
    }
    const sha256 = hash.digest("hex");
    const state = { format: FORMAT, ...head, counts, sha256, done: 0, conflicts: 0 };
    return new RevertPlan(folder, state, Date.now());
  }

  /** The plan of a run that was interrupted, if there is one. */
  static async find(path: string): Promise<RevertPlan | undefined> {
    let text: string | undefined;
    try {
      text = readTextFile(join(path, STATE_FILE));
      const state: PlanState = JSON.parse(text);
      const hash = createHash("sha256");
      for await (const bytes of createReadStream(join(path, STEPS_FILE))) hash.update(bytes);
      const { mtimeMs } = await stat(join(path, STEPS_FILE));
      if (isWhole(state) && state.sha256 === hash.digest("hex"))
        return new RevertPlan(path, state, Math.floor(mtimeMs));
    } catch (thrown) {
      if (text === undefined)
        return systemCode(thrown) === "ENOENT" ? undefined : cannotWrite(path, thrown);
    }
    throw new ExitError(
      "usage",
      `the plan ${path} is damaged, or of a newer version; to begin anew, move that folder away, which may have the only copy of the old values`,
    );
  }

  get path(): string {
    return this.#path;
  }

  get isDraft(): boolean {
    return basename(this.#path).startsWith(DRAFT);
  }

  get state(): PlanState {
    return this.#state;
  }

  /** The steps that are not done, with all that leave a key. */
  remaining(): AsyncGenerator<Step, undefined> {
    return this.steps(this.#state.done);
  }

  /** In the order of their keys, without the first `from` of those that write. */
  async *steps(from = 0): AsyncGenerator<Step, undefined> {
    let skipped = from;
    let rest = "";
    // readline would read ahead of a slow consumer, and end a line at U+2028.
    for await (const text of createReadStream(join(this.#path, STEPS_FILE), "utf8")) {
      const lines = `${rest}${text}`.split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) {
        const step: Step = JSON.parse(line);
        if (step.action === "leave" || skipped-- <= 0) yield step;
      }
    }
  }

  async adopt(path: string, isIrreversible: boolean): Promise<void> {
    await this.save({ ...this.#state, isIrreversible });
    await rename(this.#path, path).catch((thrown: unknown) => {
      throw new ExitError(
        "refused",
        `another revert of this prefix has begun, with the plan ${path}`,
        thrown,
      );
    });
    this.#path = path;
    await syncDirectory(dirname(path));
  }

  async save(progress: Progress): Promise<void> {
    this.#state = { ...this.#state, ...progress };
    await writePrivate(join(this.#path, STATE_FILE), [JSON.stringify(this.#state)]);
  }

  /** Moves the plan to where no revert finds it, and returns the path of its steps. */
  async setAside(): Promise<string> {
    const folder = join(dirname(this.#path), `finished-${basename(this.#path)}-${this.madeAtMs}`);
    await rename(this.#path, folder);
    return join(folder, STEPS_FILE);
  }

  remove(): Promise<void> {
    return rm(this.#path, { recursive: true, force: true });
  }
}

/** The digest covers only the steps, and somebody may have edited the other file. */
function isWhole(state: PlanState): boolean {
  const { conflicts, counts, done, pastRevision, seenRevision, session } = state;
  const numbers = [conflicts, done, pastRevision, seenRevision, counts.leave];
  const writes = counts.create + counts.overwrite + counts.delete;
  return (
    state.format === FORMAT &&
    typeof state.request === "string" &&
    [
      ...numbers,
      writes - done,
      ...(session === undefined ? [] : [session.id, session.sequence]),
    ].every((number) => Number.isSafeInteger(number) && number >= 0)
  );
}

async function writePrivate(
  path: string,
  pieces: AsyncIterable<string> | Iterable<string>,
): Promise<void> {
  await saveWhole(path, async (file) => {
    for await (const piece of pieces) await file.writeFile(piece);
  }).catch((thrown: unknown) => {
    // Other errors come from the cluster or the backup that gives the pieces.
    if (!(thrown instanceof Error && "syscall" in thrown)) throw thrown;
    cannotWrite(path, thrown);
  });
}

function cannotWrite(path: string, thrown: unknown): never {
  const cause = systemCode(thrown) ?? CaucusError.from(thrown).message;
  throw new ExitError(
    isDiskFull(thrown) ? "diskFull" : "usage",
    `the plan can't be kept in ${dirname(path)} (${cause}); --plan-dir names another folder`,
    thrown,
  );
}
