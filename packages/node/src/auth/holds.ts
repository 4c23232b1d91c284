import { CaucusError } from "@caucus/base";
import type { Hold } from "../api/caller.ts";
import type { NodeContext } from "../runtime/node-context.ts";

/** Rights also end without any event, when a credential expires. So streams are looked at in turn. */
const LOOK_EVERY_MS = 250;

interface OpenHold extends Hold {
  /** Ends the stream, because it does not stand or the node serves nothing any more. */
  end(): void;
}

/** N101: all streams of a node that last only as long as a right. */
export class Holds {
  readonly #context: Pick<NodeContext, "signal" | "sleep">;
  readonly #open = new Set<OpenHold>();
  readonly #rightsVersion: () => number;
  /** While no right changes, the holds of a group end together: when their credential expires. */
  readonly #groups = new Map<unknown, Set<OpenHold>>();
  #hasFailed = false;
  #isLooking = false;

  constructor(context: Pick<NodeContext, "signal" | "sleep">, rightsVersion: () => number) {
    this.#rightsVersion = rightsVersion;
    this.#context = context;
  }

  /** `released` is called once, however the stream ends. Give a `credential` if only its rights matter. */
  add(
    denial: () => CaucusError | undefined,
    end: (error: CaucusError) => void,
    released: () => void,
    credential?: string,
  ): Hold {
    let error: CaucusError | undefined;
    const group = credential ?? denial;
    const fellows = this.#groups.get(group) ?? new Set();
    const hold: OpenHold = {
      stands: () => {
        error ??= denial();
        if (error !== undefined) this.#hasFailed = true;
        return error === undefined;
      },
      release: () => {
        if (!this.#open.delete(hold)) return;
        fellows.delete(hold);
        if (fellows.size === 0) this.#groups.delete(group);
        released();
      },
      end() {
        hold.release();
        end(error ?? new CaucusError("unavailable", "this node no longer serves its cluster"));
      },
    };
    this.#open.add(hold);
    this.#groups.set(group, fellows.add(hold));
    if (!this.#isLooking) void this.#look();
    return hold;
  }

  async #look(): Promise<void> {
    const { signal, sleep } = this.#context;
    this.#isLooking = true;
    let version = this.#rightsVersion();
    while (this.#open.size > 0) {
      await sleep(LOOK_EVERY_MS);
      if (!signal.aborted) {
        for (const [first] of this.#groups.values()) first?.stands();
        if (!this.#hasFailed && version === this.#rightsVersion()) continue;
        version = this.#rightsVersion();
      }
      // The latest first, so that each watch is told before the WebSocket that carries it closes.
      for (const hold of [...this.#open].reverse()) {
        if (this.#open.has(hold) && (signal.aborted || !hold.stands())) hold.end();
      }
      this.#hasFailed = false;
    }
    this.#isLooking = false;
  }
}
