import { readFile, stat } from "node:fs/promises";
import { CaucusError, decodeText, type Logger } from "@caucus/base";
import { withDenial } from "@caucus/base/denied-access";
import { type JwtKey, parseJwtKeys } from "./jwt-keys.ts";

const FILE_BYTES_MAX = 1_024 * 1_024;

/** The keys that a file had when it was last read. No request ever causes a read. */
export class JwtKeyFile {
  readonly #path: string;
  readonly #algorithms: readonly string[];
  readonly #logger: Logger;
  #keys: readonly JwtKey[] = [];
  #failuresInARow = 0;
  #failures = 0;

  constructor(path: string, algorithms: readonly string[], logger: Logger) {
    this.#algorithms = algorithms;
    this.#path = path;
    this.#logger = logger;
  }

  get keys(): readonly JwtKey[] {
    return this.#keys;
  }

  /** Says so if none of the keys can verify a JWT. */
  get shortage(): string | undefined {
    const usable = this.#keys.flatMap((key) => key.algorithms);
    if (this.#algorithms.some((each) => usable.includes(each))) return undefined;
    const sizes = "RSA needs at least 2048 bits, and HS256 32 bytes";
    return `${this.#path} has no key for ${this.#algorithms.join(", ")}; ${sizes}`;
  }

  /** How many reloads have failed, or found no usable key. */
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
      const problem = withDenial(CaucusError.from(thrown).message, thrown);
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
      const { shortage } = this;
      if (shortage !== undefined) this.#failures++;
      if (before === this.#fingerprints()) return;
      if (shortage !== undefined) this.#logger.error(`${shortage}; every JWT is refused`);
      else this.#logger.info("the JWT keys have changed", { keys: this.#keys.length });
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
