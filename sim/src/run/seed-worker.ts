/**
 * Runs seeds in a separate process: `seed-worker.js KIND FROM STRIDE COUNT STEPS`. Prints
 * one line of JSON per seed. The parent process may kill it at any time.
 */
import { KINDS, RAFT } from "./kinds.ts";

const [from = 1, stride = 1, count = 0, steps = 0] = process.argv.slice(3).map(Number);
const { simulate } = KINDS.find(({ name }) => name === process.argv[2]) ?? RAFT;

for (let at = 0; at < count; at++) {
  const result = await simulate({ seed: from + at * stride, steps });
  process.stdout.write(`${JSON.stringify(result)}\n`);
}
