import type { Method } from "./method.ts";

interface MethodCounts {
  started: number;
  /** By the code of the status. */
  readonly ended: number[];
}

/** How many calls of each method have begun and ended. A method appears with its first call. */
export class CallCounts {
  readonly #ofMethods = new Map<Method, MethodCounts>();

  started(method: Method): void {
    const counts = this.#ofMethods.get(method);
    if (counts === undefined) this.#ofMethods.set(method, { started: 1, ended: [] });
    else counts.started++;
  }

  ended(method: Method, code: number): void {
    const { ended = [] } = this.#ofMethods.get(method) ?? {};
    ended[code] = (ended[code] ?? 0) + 1;
  }

  all(): readonly (readonly [Method, Readonly<MethodCounts>])[] {
    return [...this.#ofMethods];
  }
}
