import { fileURLToPath } from "node:url";

/** The script that Node.js runs to start `caucus` in another process. */
export const MAIN_PATH: string = fileURLToPath(new URL("../../bin/caucus.js", import.meta.url));
