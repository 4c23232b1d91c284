/**
 * Fuzzes the core for the number of minutes in the first argument. A sample is kept if V8 counts a block
 * of the core in an order of magnitude that is new. A failing one is printed as JSON.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { Profiler } from "node:inspector";
import { Session as Inspector } from "node:inspector/promises";
import { createSeededRng, nextInteger } from "@caucus/base";
import type { Sample } from "./samples.ts";

const minutes = Number(process.argv[2] ?? 1);
assert.ok(minutes > 0, `minutes must be a positive number, not "${process.argv[2]}"`);

const inspector = new Inspector();
inspector.connect();
await inspector.post("Profiler.enable");
await inspector.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
// V8 counts blocks only in code that it compiles from here on.
const { exercise } = await import("./exercise.ts");
const { mutated, RECORDED } = await import("./samples.ts");

const print = (...parts: string[]) => process.stdout.write(`${parts.join(" ")}\n`);
const features = new Set<string>();
/** For each file, which of its characters have run. */
const reached = new Map<string, Uint8Array>();

function markReached({ functions, url }: Profiler.ScriptCoverage): void {
  const all = reached.get(url) ?? new Uint8Array(readFileSync(new URL(url), "utf8").length);
  const now = new Uint8Array(all.length);
  for (const { count, endOffset, startOffset } of functions.flatMap(({ ranges }) => ranges))
    now.fill(Math.sign(count), startOffset, endOffset);
  reached.set(
    url,
    all.map((was, at) => was | (now[at] ?? 0)),
  );
}

async function hasNewCoverage(of: "batch" | "sample"): Promise<boolean> {
  const { result } = await inspector.post("Profiler.takePreciseCoverage");
  const before = features.size;
  for (const script of result.filter(({ url }) => /grpc\/src\/(core|wire)\//.test(url))) {
    const { size } = features;
    for (const { count, endOffset, startOffset } of script.functions.flatMap((it) => it.ranges))
      features.add(
        `${of} ${script.scriptId} ${startOffset} ${endOffset} ${Math.clz32(count) >> 1}`,
      );
    if (features.size > size) markReached(script);
  }
  return features.size > before;
}

const rng = createSeededRng(Date.now());
const corpus: Sample[] = [...RECORDED];
const failures = new Set<string>();
const pick = () => corpus[nextInteger(rng, corpus.length)] as Sample;

function guarded(sample: Sample, check: () => unknown): void {
  try {
    check();
  } catch (error) {
    const { stack = "" } = error as Error;
    if (!failures.has(stack))
      print(stack, JSON.stringify({ ...sample, bytes: sample.bytes.toString("base64") }));
    failures.add(stack);
    process.exitCode = 1;
  }
}

let count = 0;
await hasNewCoverage("batch");
while (performance.now() < minutes * 60_000) {
  // Asking V8 costs more than several samples, so only a batch that shows something new is taken apart.
  const batch = Array.from({ length: 16 }, () => {
    // Of two samples, the shorter one is changed, because it runs faster.
    const [parent] = [pick(), pick()].sort((a, b) => a.bytes.length - b.bytes.length);
    return RECORDED[count++] ?? mutated(parent as Sample, corpus, rng);
  });
  for (const sample of batch) guarded(sample, () => exercise(sample));
  if (!(await hasNewCoverage("batch"))) continue;
  const known = corpus.length;
  for (const sample of batch) {
    guarded(sample, () => exercise(sample));
    if (await hasNewCoverage("sample")) corpus.push(sample);
  }
  for (const sample of corpus.slice(known)) {
    const split = () => exercise(sample, () => 1 + nextInteger(rng, 40));
    guarded(sample, () => assert.deepEqual(split(), exercise(sample), "F2: any split"));
  }
  await hasNewCoverage("batch");
}

let [lines, missed] = [0, 0];
for (const [url, marks] of reached) {
  for (const { 0: line, index } of readFileSync(new URL(url), "utf8").matchAll(/^ *[^\s/*}].*/gm)) {
    lines++;
    if (!marks.subarray(index + line.search(/\S/), index + line.length).includes(0)) continue;
    missed++;
    print(`not run in full: ${url.split("/").at(-1)}: ${line.trim()}`);
  }
}
const seconds = Math.round(process.cpuUsage().user / 1e6);
print(`${count} samples in ${seconds} s of processor time, ${corpus.length} kept`);
print(`${lines - missed} of ${lines} compiled lines run in full, ${failures.size} failures`);
