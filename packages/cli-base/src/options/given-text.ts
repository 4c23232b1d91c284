/** Node.js puts U+FFFD in place of every byte of an argument or variable that is not UTF-8. */
import { readFileSync } from "node:fs";

/**
 * Whether `text` may have lost bytes on its way in. Only Linux can show that somebody has really
 * written U+FFFD, and only if npx has not passed it on. Windows has no bytes to lose.
 */
export function hasLostBytes(
  text: string,
  from: "cmdline" | "environ",
  environment: Readonly<Record<string, string | undefined>>,
): boolean {
  if (!text.includes("\uFFFD") || process.platform === "win32") return false;
  if (environment["npm_command"] === "exec") return true;
  try {
    return !readFileSync(`/proc/self/${from}`).includes(`${text}\0`);
  } catch {
    return true;
  }
}
