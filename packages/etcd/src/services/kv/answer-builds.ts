import { LIST_BYTES_MAX } from "@caucus/kv";
import { etcdError } from "../../calls/status.ts";

const BUILDS_MAX = 1_000;
/** What all builds but the oldest may hold together. */
const SHARED_BYTES_MAX: number = 64 * 1_024 * 1_024;

/** Resolves when a build that holds so many bytes may read a further page. */
export type RoomForPage = (builtBytes: number) => Promise<void>;

interface Build {
  bytes: number;
  waiting: { readonly bytes: number; readonly resume: () => void } | undefined;
}

/**
 * The answers of several pages that are being built, and so count in no budget yet. They take turns page
 * by page. The oldest always goes on, so all end in time; the others wait once they hold too much.
 */
export class AnswerBuilds {
  /** Oldest first. */
  readonly #builds = new Set<Build>();

  get size(): number {
    return this.#builds.size;
  }

  /** @throws Status if too many are under way */
  async run<Result>(job: (roomForPage: RoomForPage) => Promise<Result>): Promise<Result> {
    if (this.#builds.size >= BUILDS_MAX) throw etcdError("too many requests");
    const build: Build = { bytes: 0, waiting: undefined };
    this.#builds.add(build);
    const roomForPage: RoomForPage = (builtBytes) =>
      new Promise((resume) => {
        build.waiting = { bytes: builtBytes + LIST_BYTES_MAX, resume };
        this.#admit();
      });
    try {
      return await job(roomForPage);
    } finally {
      this.#builds.delete(build);
      this.#admit();
    }
  }

  #admit(): void {
    const [oldest, ...others] = this.#builds;
    let shared = others.reduce((sum, { bytes }) => sum + bytes, 0);
    for (const build of this.#builds) {
      const { waiting } = build;
      if (waiting === undefined) continue;
      if (build !== oldest) {
        // A build's own bytes count twice, so that large ones leave room for small ones.
        if (shared - build.bytes + 2 * waiting.bytes > SHARED_BYTES_MAX) continue;
        shared += waiting.bytes - build.bytes;
      }
      build.bytes = waiting.bytes;
      build.waiting = undefined;
      waiting.resume();
    }
  }
}
