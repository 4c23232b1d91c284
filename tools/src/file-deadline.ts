/**
 * run-tests preloads this file into the process of each test file, to end that process if it hangs.
 * The runner's own timeout is not enough, because it applies to each test. The deadline is the
 * parameter `ms` of this module's URL.
 */
import { isMainThread } from "node:worker_threads";

const deadlineMs = Number(new URL(import.meta.url).searchParams.get("ms"));
if (isMainThread && deadlineMs > 0) {
  // Processes that a test forks must not inherit what the runner preloads.
  const preload = `--import=${new URL(".", import.meta.url)}`;
  process.execArgv = process.execArgv.filter((option) => !option.startsWith(preload));
  setTimeout(() => {
    const open = process.getActiveResourcesInfo().join(", ");
    process.stderr.write(`test file did not end within ${deadlineMs} ms; still open: ${open}\n`);
    process.exit(1);
  }, deadlineMs).unref();
}
