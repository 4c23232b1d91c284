/** Reads the whole database in the directory argv[2], and changes nothing. It may die of that. */
import { loadOpener } from "./environment.ts";

const environment = loadOpener()(process.argv[2] as string);
for (const _record of environment.getRange({}));
const abort = new Error("only a trial");
try {
  // Only a write reads the list of free pages.
  environment.transactionSync(() => {
    environment.putSync(Uint8Array.of(0), new Uint8Array(1024 * 1024));
    throw abort;
  });
} catch (error) {
  if (error !== abort) throw error;
}
await environment.close();
