/**
 * Loaded into a member that runs unbundled (`node --import`). While the file `hold` is beside its data directory, it
 * proposes no slice of a deletion, except one for each file `slice` that it finds there.
 */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { decodeCommand } from "@caucus/kv";
import { WriteRouter } from "@caucus/node";

const LOOK_EVERY_MS = 20;
const folder = join(process.argv[process.argv.indexOf("--data-dir") + 1] ?? "", "..");
const [hold, slice] = [join(folder, "hold"), join(folder, "slice")];
const { submit } = WriteRouter.prototype;

WriteRouter.prototype.submit = function (request, done) {
  const isSlice = decodeCommand(request.data).command.kind === "continue-deletion";
  const look = (): void => {
    if (isSlice && existsSync(hold)) {
      if (!existsSync(slice)) return void setTimeout(look, LOOK_EVERY_MS).unref();
      rmSync(slice, { force: true });
    }
    submit.call(this, request, done);
  };
  look();
};
