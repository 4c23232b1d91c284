/**
 * Loaded into a member that runs unbundled (`node --import`). An entry that names `held-open/` stays
 * under way, like a very large deletion, until the process gets SIGURG.
 */
import { isMainThread } from "node:worker_threads";
import { KvStateMachine } from "@caucus/node";

const { prototype } = KvStateMachine;
const { apply, isWorking } = prototype;
let heldTurns = 0;

prototype.apply = function (entries) {
  const held = entries.findIndex(({ entry }) => Buffer.from(entry.data).includes("held-open/"));
  if (held === 0 && ++heldTurns === 1) console.log("the entry is held");
  return apply.call(this, held < 0 ? entries : entries.slice(0, held));
};
// After its first turn, the entry waits as if for the disk, which takes no processor time.
prototype.isWorking = function () {
  return heldTurns === 1 || isWorking.call(this);
};
if (isMainThread) process.on("SIGURG", () => Object.assign(prototype, { apply, isWorking }));
