/** Finds the lines of an audit log that were removed, altered or added. */
import {
  type AuditHead,
  isTornAfter,
  type KeptHead,
  NO_LINES,
  type ParsedLine,
  parseLine,
} from "./audit-line.ts";
import { auditFilesOf, linesOf } from "./read-audit.ts";

export interface VerifyOptions {
  /** From the cluster. Without it, neither a cut end nor a chain that was made anew is found. */
  readonly head?: KeptHead | undefined;
  /** Lines before this one were deleted on purpose. Default: those that the node says it deleted. */
  readonly from?: number | undefined;
}

export interface AuditReport {
  readonly files: number;
  readonly lines: number;
  readonly firstSeq: number;
  readonly last: AuditHead;
  /** Signs of tampering; the first hundred. */
  readonly problems: readonly string[];
  /** What is worth knowing, but no tampering. */
  readonly remarks: readonly string[];
}

const FINDINGS_MAX = 100;

/** Rejects with a system error if a file can't be read. */
export async function verifyAudit(path: string, options: VerifyOptions = {}): Promise<AuditReport> {
  const files = await auditFilesOf(path);
  const chain = new Chain(options);
  // Notes speak of earlier lines, so they are read first.
  for (const file of files) {
    for await (const text of linesOf(file)) if (text.includes('"audit.')) chain.learn(text);
  }
  for (const file of files) {
    let number = 0;
    for await (const text of linesOf(file)) chain.follow(text, `${file}:${++number}`);
  }
  return { files: files.length, ...chain.end(path) };
}

class Chain {
  /** The hashes that the cluster has had for a line, by its number. */
  readonly #vouched = new Map<number, string[]>();
  readonly #problems: string[] = [];
  readonly #remarks: string[] = [];
  readonly #head: KeptHead | undefined;
  #firstSeq = 0;
  #from: number;
  /** The last line that is known to have existed. */
  #through = 0;
  #last: AuditHead = NO_LINES;
  #lastPlace: string | undefined;
  #lines = 0;

  constructor({ from = 1, head }: VerifyOptions) {
    this.#head = head;
    this.#from = Math.max(from, (head?.prunedThrough ?? 0) + 1);
    if (head !== undefined) this.#vouch(head);
  }

  learn(text: string): void {
    const { anchor, prunedThrough = 0 } = parseLine(text) ?? {};
    if (anchor !== undefined) this.#vouch(anchor);
    // Without the cluster, there is only the word of the file.
    if (this.#head === undefined) this.#from = Math.max(this.#from, prunedThrough + 1);
  }

  follow(text: string, place: string): void {
    const line = parseLine(text);
    if (line === undefined) {
      if (!isTornAfter(this.#last, text)) add(this.#problems, place, "this is no audit line");
      else add(this.#remarks, place, "a torn line, as a kill or a full disk leaves it");
      return;
    }
    this.#check(line, place);
    this.#firstSeq ||= line.seq;
    if (line.lost > 0) add(this.#remarks, place, `${line.lost} events could not be written`);
    this.#last = { seq: line.seq, hash: line.hash };
    this.#lastPlace = place;
    this.#lines++;
  }

  end(path: string): Omit<AuditReport, "files"> {
    const last = this.#last;
    if (last.seq < this.#through) {
      add(
        this.#problems,
        this.#lastPlace ?? path,
        `${missing(last.seq + 1, this.#through)} at the end`,
      );
    } else if ((this.#head ?? last).seq < this.#from) {
      add(this.#problems, path, `nothing vouches for the lines from seq ${this.#from} on`);
    }
    return {
      lines: this.#lines,
      firstSeq: this.#firstSeq,
      last,
      problems: this.#problems,
      remarks: this.#remarks,
    };
  }

  #vouch({ hash, seq }: AuditHead): void {
    this.#vouched.set(seq, [...(this.#vouched.get(seq) ?? []), hash]);
    this.#through = Math.max(this.#through, seq);
  }

  #check({ hash, prev, seq }: ParsedLine, place: string): void {
    const last = this.#last;
    const expected = Math.max(last.seq + 1, this.#from);
    if (seq > expected) {
      add(this.#problems, place, `${missing(expected, seq - 1)} before this line`);
    } else if (seq <= last.seq) {
      add(this.#problems, place, `seq ${seq} follows seq ${last.seq}: lines were added or moved`);
    } else if (seq === last.seq + 1 && prev !== last.hash) {
      const text = `seq ${last.seq} was altered: the next line has another hash for it`;
      add(this.#problems, this.#lastPlace ?? place, text);
    }
    if (this.#vouched.get(seq)?.some((vouched) => vouched !== hash)) {
      const text = `seq ${seq} or a line before it was altered: the cluster was given another hash`;
      add(this.#problems, place, text);
    }
  }
}

function missing(first: number, last: number): string {
  return first === last ? `seq ${first} is missing` : `seq ${first} to ${last} are missing`;
}

function add(findings: string[], place: string, text: string): void {
  if (findings.length < FINDINGS_MAX) findings.push(`${place}: ${text}`);
}
