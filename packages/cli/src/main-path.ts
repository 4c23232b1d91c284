import { fileURLToPath } from "node:url";

/** The script that Node.js runs to start `caucus` in another process. */
export const MAIN_PATH: string = fileURLToPath(new URL("../bin/caucus.js", import.meta.url));

/** For each process of Node.js that we start: SIGUSR1 then opens no debugger, even before its first line. */
export const NO_DEBUGGER = "--disable-sigusr1";
