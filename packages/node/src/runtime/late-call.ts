import { assert } from "@caucus/base";

/**
 * A call from a part of a node to one that is built after it, for two parts that need each other.
 * The earlier part is given `call`, and `connect` names the target once both exist.
 */
export class LateCall<Args extends unknown[], Result = void> {
  #target: ((...args: Args) => Result) | undefined;

  readonly call = (...args: Args): Result => {
    assert(this.#target !== undefined, "a late call is connected before it is made");
    return this.#target(...args);
  };

  connect(target: (...args: Args) => Result): void {
    this.#target = target;
  }
}
