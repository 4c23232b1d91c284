/** Runs the etcdctl that is installed. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { eventually, needs } from "@caucus/base/testing";

export const WITHOUT_ETCDCTL: string | false = needs("etcdctl").skip;

export interface Etcdctl extends AsyncDisposable {
  type(text: string): void;
  saw(pattern: RegExp): Promise<unknown>;
  /** Ends its input. Resolves with all its output as one line, which ends with any exit code but 0. */
  ended(signal?: NodeJS.Signals): Promise<string>;
}

/** No word of `command` has a space. */
export function startEtcdctl(endpoint: string, command: string): Etcdctl {
  const words = [`--endpoints=${endpoint}`, "--dial-timeout=20s", "--command-timeout=20s"];
  const child = spawn("etcdctl", [...words, ...command.split(" ")]);
  const closed = once(child, "close");
  let output = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (bytes) => (output += bytes));
  child.stdin.on("error", () => {});
  const line = (): string =>
    output
      .replace(/^{"level".*$/gm, "")
      .replace(/\s+/g, " ")
      .trim();
  return {
    type: (text) => void child.stdin.write(text),
    saw: (pattern) =>
      eventually(
        `${pattern} from ${command}`,
        () => pattern.test(line()) || Promise.reject(line()),
      ),
    async ended(signal) {
      if (signal === undefined) child.stdin.end();
      else child.kill(signal);
      const [code] = await closed;
      return code === 0 ? line() : `${line()} [${code}]`;
    },
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await closed;
    },
  };
}
