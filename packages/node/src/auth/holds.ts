import { CaucusError } from "@caucus/base";
import type { Hold } from "../api/caller.ts";
import type { NodeContext } from "../runtime/node-context.ts";

/** Rights also end without any event, when a credential expires. So streams are looked at in turn. */
const LOOK_EVERY_MS = 250;

interface OpenHold extends Hold {
  /** Ends the stream, because it does not stand or the node serves nothing any more. */
  end(): void;
  /** While no right changes, holds of one group end together: when their credential expires. */
  group: string | undefined;
}

/** N101: all streams of a node that last only as long as a right. */
export class Holds {
  readonly #context: Pick<NodeContext, "signal" | "sleep">;
  readonly #open = new Set<OpenHold>();
  readonly #rightsVersion: () => number;
  #isLooking = false;

  constructor(context: Pick<NodeContext, "signal" | "sleep">, rightsVersion: () => number) {
    this.#rightsVersion = rightsVersion;
    this.#context = context;
  }

  /** `released` is called once, however the stream ends. */
  add(
    denial: () => CaucusError | undefined,
    end: (error: CaucusError) => void,
    released: () => void,
    group?: string,
  ): Hold {
    let error: CaucusError | undefined;
    const hold: OpenHold = {
      group,
      stands() {
        error ??= denial();
        if (error !== undefined) hold.group = undefined;
        return error === undefined;
      },
      release: () => {
        if (this.#open.delete(hold)) released();
      },
      end() {
        hold.release();
        end(error ?? new CaucusError("unavailable", "this node no longer serves its cluster"));
      },
    };
    this.#open.add(hold);
    if (!this.#isLooking) void this.#look();
    return hold;
  }

  async #look(): Promise<void> {
    const { signal, sleep } = this.#context;
    this.#isLooking = true;
    let version = this.#rightsVersion();
    while (this.#open.size > 0) {
      await sleep(LOOK_EVERY_MS);
      const before = version;
      if (!signal.aborted) version = this.#rightsVersion();
      const standing = new Set<string | undefined>();
      // The latest first, so that each watch is told before the WebSocket that carries it closes.
      for (const hold of [...this.#open].reverse()) {
        if (standing.has(hold.group) || !this.#open.has(hold)) continue;
        if (signal.aborted || !hold.stands()) hold.end();
        else if (version === before && hold.group !== undefined) standing.add(hold.group);
      }
    }
    this.#isLooking = false;
  }
}
