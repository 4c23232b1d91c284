/**
 * Runs seeds in a separate process: `seed-worker.js KIND FROM STRIDE COUNT STEPS [FIRST]`. Prints
 * one line of JSON per seed. The parent process may kill it at any time.
 */
import { KINDS, RAFT } from "./kinds.ts";

const [from = 1, stride = 1, count = 0, steps = 0, first] = process.argv.slice(3).map(Number);
const { simulate } = KINDS.find(({ name }) => name === process.argv[2]) ?? RAFT;

const seeds = Array.from({ length: count }, (_, at) => from + at * stride);

for (const seed of seeds.sort((left, right) => Number(right === first) - Number(left === first))) {
  const result = await simulate({ seed, steps });
  process.stdout.write(`${JSON.stringify(result)}\n`);
}
