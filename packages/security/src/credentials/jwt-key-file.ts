import { readFile, stat } from "node:fs/promises";
import { CaucusError, decodeText, type Logger } from "@caucus/base";
import { type JwtKey, parseJwtKeys } from "./jwt-keys.ts";

const FILE_BYTES_MAX = 1_024 * 1_024;

/** The keys that a file had when it was last read. No request ever causes a read. */
export class JwtKeyFile {
  readonly #path: string;
  readonly #logger: Logger;
  #keys: readonly JwtKey[] = [];
  #failuresInARow = 0;
  #failures = 0;

  constructor(path: string, logger: Logger) {
    this.#path = path;
    this.#logger = logger;
  }

  get keys(): readonly JwtKey[] {
    return this.#keys;
  }

  /** How many reloads have failed. */
  get failures(): number {
    return this.#failures;
  }

  /** @throws CaucusError `invalid_argument` */
  async load(): Promise<void> {
    try {
      const found = await stat(this.#path);
      if (!found.isFile() || found.size > FILE_BYTES_MAX) {
        throw new Error(`it must be a file of at most ${FILE_BYTES_MAX} bytes`);
      }
      this.#keys = parseJwtKeys(decodeText(await readFile(this.#path)));
    } catch (thrown) {
      const problem = CaucusError.from(thrown).message;
      throw new CaucusError(
        "invalid_argument",
        `can't use the JWT keys in ${this.#path}: ${problem}`,
      );
    }
  }

  /**
   * One failure changes nothing, because the file may be half written. After a second one there are
   * no keys: whoever deleted or broke the file may have meant to withdraw one.
   */
  async reload(): Promise<void> {
    const before = this.#fingerprints();
    try {
      await this.load();
      this.#failuresInARow = 0;
      if (before === this.#fingerprints()) return;
      this.#logger.info("the JWT keys have changed", { keys: this.#keys.length });
    } catch (thrown) {
      this.#failures++;
      if (++this.#failuresInARow !== 2) return;
      this.#keys = [];
      this.#logger.error(
        `${CaucusError.from(thrown).message}; every JWT is refused until it is repaired`,
      );
    }
  }

  #fingerprints(): string {
    return this.#keys.map(({ fingerprint }) => fingerprint).join();
  }
}
