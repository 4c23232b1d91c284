/**
 * run-tests preloads this file into the process of each test file, to end that process if it hangs. The runner's own
 * timeout only fails a test, and what that has left open would keep the process alive. The parameter `ms` of this
 * module's URL limits the whole file, which can also hang outside its tests.
 */
import { channel } from "node:diagnostics_channel";
import { isMainThread } from "node:worker_threads";

/** For the hooks of the files, which run after this one. */
const CLEAN_UP_MS = { failed: 10_000, passed: 300_000 } as const;
/** Clusters of processes that still run then save their logs. */
const failures = channel("caucus:test-failure");

function endAfter(ms: number, why: string): NodeJS.Timeout {
  return setTimeout(() => {
    failures.publish(why);
    const open = process.getActiveResourcesInfo().join(", ");
    process.stderr.write(`${why}, and these are still open: ${open}\n`);
    process.exit(1);
  }, ms).unref();
}

const deadlineMs = Number(new URL(import.meta.url).searchParams.get("ms"));
if (isMainThread && deadlineMs > 0) {
  // Processes that a test forks must not inherit what the runner preloads.
  const preload = `--import=${import.meta.url}`;
  process.execArgv = process.execArgv.filter((option) => option !== preload);
  endAfter(deadlineMs, `the file has not ended within ${deadlineMs} ms`);

  const { after, afterEach, beforeEach } = await import("node:test");
  let hasFailed = false;
  let cleanUp: NodeJS.Timeout | undefined;
  // A file that awaits something at its top level can declare further tests.
  beforeEach(() => clearTimeout(cleanUp));
  afterEach((t) => {
    if (!Reflect.get(t, "error")) return;
    hasFailed = true;
    failures.publish(t.name);
  });
  after(() => {
    cleanUp = hasFailed
      ? endAfter(CLEAN_UP_MS.failed, "a test has failed")
      : endAfter(CLEAN_UP_MS.passed, "the tests have passed");
  });
}
