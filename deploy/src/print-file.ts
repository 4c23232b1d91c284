/** Prints the generated file whose path is the argument, for `npm run fix` and `tidy`. */
import { FILES } from "./files.ts";

const [path = ""] = process.argv.slice(2);
const text = FILES.get(path);
if (text === undefined) {
  throw new Error(`the path must be one of ${[...FILES.keys()].join(", ")}, not "${path}"`);
}
process.stdout.write(text);
