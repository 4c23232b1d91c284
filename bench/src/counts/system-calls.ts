import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";

/** The calls that are listed by name. */
const KINDS = [
  "epoll_pwait",
  "epoll_ctl",
  "read",
  "write",
  "writev",
  "futex",
  "fdatasync",
  "fsync",
  "pwrite64",
];
const ALL = "raw_syscalls:sys_enter";

export interface CallCounter {
  readonly note: string;
  /** Resolves once all threads of the process are counted, with the function that ends this. */
  attach(pid: number): Promise<() => Promise<Record<string, number>>>;
}

const PERF: CallCounter = {
  note: "counted by perf",
  async attach(pid) {
    const events = [ALL, ...KINDS.map((kind) => `syscalls:sys_enter_${kind}`)].join();
    // perf counts for as long as cat runs.
    const perf = spawn("perf", ["stat", "-x,", "-e", events, "-p", `${pid}`, "--", "cat"]);
    const report = reportOf(perf.stderr, /^(?<count>\d+),,\w+:sys_enter_?(?<kind>\w*),/gm, "");
    perf.stdin.write("\n");
    await Promise.race([once(perf.stdout, "data"), report]);
    return () => {
      perf.stdin.end();
      return report;
    };
  },
};

const STRACE: CallCounter = {
  note: "counted by strace, which slows the nodes, so that more of their timers run out",
  async attach(pid) {
    const strace = spawn("strace", ["-f", "-c", "-U", "calls,name", "-p", `${pid}`]);
    const report = reportOf(strace.stderr, /^ *(?<count>\d+) (?<kind>\w+)$/gm, "total");
    await Promise.race([once(strace.stderr, "data"), report]);
    return () => {
      strace.kill("SIGINT");
      return report;
    };
  },
};

/** perf needs the right to use the kernel's tracepoints, and strace the right to attach. */
export function findCallCounter(): CallCounter | undefined {
  if (spawnSync("perf", ["stat", "-e", ALL, "true"]).status === 0) return PERF;
  return spawnSync("strace", ["-V"]).status === 0 ? STRACE : undefined;
}

async function reportOf(
  output: NodeJS.ReadableStream,
  line: RegExp,
  total: string,
): Promise<Record<string, number>> {
  let text = "";
  output.on("data", (chunk) => {
    text += chunk;
  });
  await once(output, "end");
  const found = [...text.matchAll(line)].map(({ groups }) => groups ?? {});
  const countOf = (name: string): number =>
    Number(found.find(({ kind }) => kind === name)?.["count"] ?? 0);
  if (countOf(total) === 0) throw new Error(`system calls can't be counted:\n${text}`);
  const others = KINDS.reduce((rest, kind) => rest - countOf(kind), countOf(total));
  return Object.fromEntries([
    ["system calls", countOf(total)],
    ...KINDS.map((kind) => [`… ${kind}`, countOf(kind)]),
    ["… others", others],
  ]);
}
