/**
 * run-tests preloads this file into the process of each group of tests. A failed assertion can skip the
 * line that closes a server, and that server would keep the process alive until its deadline.
 */
import { isMainThread } from "node:worker_threads";

/** For the hooks of the files, which run after this one. */
const CLEAN_UP_MS = 10_000;

if (isMainThread) {
  const { after, afterEach } = await import("node:test");
  let hasFailed = false;
  afterEach((t) => {
    hasFailed ||= Boolean(Reflect.get(t, "error"));
  });
  after(() => {
    setTimeout(() => {
      if (!hasFailed) return;
      const open = process.getActiveResourcesInfo().join(", ");
      process.stderr.write(`a test has failed, and these are still open: ${open}\n`);
      process.exit(1);
    }, CLEAN_UP_MS).unref();
  });
}
