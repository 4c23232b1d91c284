import { access, constants, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { DataDirectory } from "../data-directory.ts";
import type { Database } from "../database/engine.ts";
import type { DiskReading, DiskSpace } from "../ports.ts";
import { diskRefusal, storageFailure } from "../storage-failure.ts";
import { type DiskRoom, isShortOfRoom, nextDiskState, RECOVERED_RESERVES } from "./disk-state.ts";
import { measureFileSystem, type SpacePlan, UNLIMITED } from "./file-system.ts";
import { LEAST_ROOM, RESERVE_INODES, Reserve } from "./reserve.ts";

const MIB = 1024 * 1024;

/** More than a node writes between two looks at a disk that has plenty of room. */
const NEAR_BYTES = 256 * MIB;
/**
 * Where there is plenty of room, the reserve is begun after this time, in ms, and grows slowly. So
 * it delays no start, and costs a short-lived node nothing.
 */
const BEGIN_AFTER_MS = 10_000;
const SLOW_STEP_BYTES = 4 * MIB;
const FAST_STEP_BYTES = 16 * MIB;
/** How often a node that is over its quota tries whether that has been raised, in ms. */
const PROBE_EVERY_MS = 10_000;
/** A probe waits so long for the engine's own writes to end, in ms. */
const SETTLE_MS_MAX = 1_000;
const SETTLE_POLL_MS = 20;
/** The engine writes 1.19 buffers to flush its columns. */
const RECLAIM_BUFFERS = 1.25;
/** So much of the room inside an engine's file does not count: a large value needs adjacent pages. */
const SCATTERED_RESERVES = 0.5;

export interface DirectorySpaceParts extends SpacePlan {
  readonly directory: DataDirectory;
  readonly database: Pick<Database, "freesRoomOnOpen" | "isCompacting" | "reusableBytes">;
  readonly thread: { reclaim(bufferBytes: number): void };
  readonly writer: {
    poison(error: Error): void;
    whilePaused<T>(work: () => Promise<T>): Promise<T>;
  };
}

/**
 * Measures the room for a data directory. S31: keeps the reserve while there is room, and gives it
 * up while the disk is full. The same for every engine.
 */
export class DirectorySpace implements DiskSpace {
  reading: DiskReading;
  readonly #parts: DirectorySpaceParts;
  readonly #reserve: Reserve;
  readonly #target: DiskRoom;
  readonly #openedMs = performance.now();
  #isUrgent: boolean;
  /** What database and reserve may take together. Only a write that fails reveals a user's quota. */
  #quota = UNLIMITED;
  #probedMs = 0;
  #isProbing = false;
  /** What other programs left to this directory at the last look, if room was getting short. */
  #leftBytes = Infinity;
  #looking: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(parts: DirectorySpaceParts) {
    this.#parts = parts;
    this.#reserve = new Reserve(parts.directory);
    this.#target = { bytes: parts.reserveBytes, inodes: RESERVE_INODES };
    this.#isUrgent = parts.isUrgent;
    this.reading = {
      state: "ok",
      isNearlyFull: false,
      lacks: "space",
      sizeBytes: Infinity,
      free: UNLIMITED,
      reserveBytes: 0,
      reserveTargetBytes: parts.reserveBytes,
    };
  }

  /** Takes the first reading. */
  open(): Promise<void> {
    return this.#inTurn(async () => {
      const wasFull = await this.#reserve.isReleased();
      await this.#reserve.check(this.#target.bytes);
      await this.#measure();
      if (!wasFull || isShortOfRoom(this.reading.state)) return;
      await this.#probeQuota();
      await this.#measure();
    });
  }

  look(): Promise<void> {
    return this.#inTurn(async () => {
      await access(this.#parts.directory.root, constants.W_OK);
      const { free, held, takenByOthers } = await this.#measure();
      if (!isShortOfRoom(this.reading.state)) {
        // If the room is inside the engine's file, the quota stands. A new reserve would take the
        // rest of it, and btrfs needs some even to overwrite a page.
        const isInFile = free.bytes + held.bytes < RECOVERED_RESERVES * this.#target.bytes;
        if (isInFile && this.#quota !== UNLIMITED) return;
        this.#quota = UNLIMITED;
        await this.#grow(held, free);
      } else if (held.bytes + held.inodes > 0) {
        // A program that is filling the disk at this moment would take the reserve as well.
        if (takenByOthers < this.#target.bytes / 16) await this.#release();
      } else if (this.#quota !== UNLIMITED && performance.now() > this.#probedMs + PROBE_EVERY_MS) {
        await this.#probeQuota();
      }
    });
  }

  /** S32: has the engine free room or, if there is too little even for that, has it opened again. */
  reclaim({ mayReopen }: { readonly mayReopen: boolean }): void {
    const { bufferBytes, database, thread, writer } = this.#parts;
    if (this.#isClosed || this.#isProbing) return;
    // No probe begins while the engine writes for this.
    this.#probedMs = Math.max(
      this.#probedMs,
      performance.now() - PROBE_EVERY_MS + SETTLE_MS_MAX / 2,
    );
    const { bytes, inodes } = this.reading.free;
    const canOpen = bytes >= LEAST_ROOM.bytes && inodes >= LEAST_ROOM.inodes;
    if (bytes > RECLAIM_BUFFERS * bufferBytes) thread.reclaim(bufferBytes);
    else if (mayReopen && canOpen && database.freesRoomOnOpen) {
      const message = "the database must be opened again to free the room of deleted data";
      writer.poison(storageFailure(message, Object.assign(new Error(message), { code: "ENOSPC" })));
    }
  }

  /** Resolves once the directory is left alone, because another process may own it soon. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#looking;
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    if (this.#isClosed) return this.#looking;
    this.#looking = this.#looking.then(work).catch((error: Error) => {
      // After any other error, such as a lack of open files, the last reading stands.
      if (diskRefusal(error) !== "read-only") return;
      this.#parts.writer.poison(
        storageFailure(`the data directory can't be written: ${error.message}`),
      );
    });
    return this.#looking;
  }

  async #measure(): Promise<{ free: DiskRoom; held: DiskRoom; takenByOthers: number }> {
    const target = this.#target;
    // Calls that run together wake the process only once.
    const [{ free: shown, sizeBytes }, held] = await Promise.all([
      measureFileSystem(this.#parts.directory.root),
      this.#reserve.held(),
    ]);
    // A large database has many files, so they are only counted when it matters.
    const isTight = shown.bytes < 2 * target.bytes || shown.inodes < 2 * target.inodes;
    const own = isTight || this.#quota !== UNLIMITED ? await this.#own(held) : undefined;
    const freeOf = (what: keyof DiskRoom): number =>
      Math.max(0, Math.min(shown[what], this.#quota[what] - (own?.[what] ?? 0)));
    const free = { bytes: freeOf("bytes"), inodes: freeOf("inodes") };
    const reusable = this.#parts.database.reusableBytes() - SCATTERED_RESERVES * target.bytes;
    const usable = { ...free, bytes: free.bytes + Math.max(0, reusable) };
    const room = { bytes: usable.bytes + held.bytes, inodes: free.inodes + held.inodes };
    const state = nextDiskState(this.reading.state, room, target, sizeBytes);
    const scarce = room.inodes / target.inodes < room.bytes / target.bytes ? "inodes" : "space";
    this.reading = {
      state,
      sizeBytes,
      free: usable,
      isNearlyFull: isTight || isShortOfRoom(state) || room.bytes < 2 * target.bytes + NEAR_BYTES,
      lacks: this.#quota === UNLIMITED ? scarce : "quota",
      reserveBytes: held.bytes,
      reserveTargetBytes: target.bytes,
    };
    const leftBefore = this.#leftBytes;
    this.#leftBytes = own === undefined ? Infinity : free.bytes + own.bytes;
    return { free, held, takenByOthers: leftBefore - this.#leftBytes };
  }

  /** What the database and the reserve take. */
  async #own(held: DiskRoom): Promise<DiskRoom> {
    const { database } = this.#parts.directory;
    const names = await readdir(database);
    // The engine may delete a file at any time.
    const files = await Promise.all(
      names.map((name) => stat(join(database, name)).catch(() => {})),
    );
    const bytes = files.reduce((sum, file) => sum + (file?.blocks ?? 0) * 512, held.bytes);
    return { bytes, inodes: names.length + held.inodes };
  }

  async #grow(held: DiskRoom, free: DiskRoom): Promise<void> {
    const target = this.#target;
    const isUrgent = this.#isUrgent || this.reading.isNearlyFull;
    if (!isUrgent && performance.now() < this.#openedMs + BEGIN_AFTER_MS) return;
    // Little may be free if the room is inside the engine's file, where no other program takes it.
    const spare = Math.floor(free.bytes - target.bytes / 4);
    const step = Math.min(isUrgent ? FAST_STEP_BYTES : SLOW_STEP_BYTES, spare);
    const bytes = Math.min(target.bytes, held.bytes + step);
    if (bytes <= held.bytes && held.inodes >= target.inodes) return;
    if (await this.#reserve.grow({ ...target, bytes })) return;
    await this.#probeQuota();
    // The probe has given up the reserve, which puts would use up before the next look.
    await this.#measure();
  }

  /** Finds out by writing whether the room that the file system shows can be used. */
  async #probeQuota(): Promise<void> {
    const { free } = await measureFileSystem(this.#parts.directory.root);
    const bytes = Math.ceil(this.#target.bytes * RECOVERED_RESERVES);
    const inodes = this.#target.inodes * RECOVERED_RESERVES;
    const known = this.#quota;
    this.#quota = UNLIMITED;
    this.#probedMs = performance.now();
    if (free.bytes < 2 * bytes || free.inodes < 2 * inodes) return;
    // A reserve that has grown into the quota leaves nothing for the writes that the pause waits for.
    await this.#release();
    this.#isProbing = true;
    // The probe takes all that is left of the quota, so a write beside it would stop the node.
    const probe = await this.#parts.writer
      .whilePaused(async () => {
        if (!(await this.#engineSettles()) && known !== UNLIMITED) return undefined;
        const hasRoom = await this.#reserve.grow({ bytes, inodes });
        const held = await this.#reserve.held();
        await this.#release();
        return { hasRoom, held };
      })
      .finally(() => {
        this.#isProbing = false;
      });
    if (probe === undefined) this.#quota = known;
    if (probe === undefined || probe.hasRoom) return;
    const { held } = probe;
    const own = await this.#own(held);
    this.#quota = {
      bytes: held.bytes < bytes ? own.bytes : Infinity,
      inodes: held.inodes < inodes ? own.inodes : Infinity,
    };
  }

  /** Resolves to whether the engine has stopped writing in the background. */
  async #engineSettles(): Promise<boolean> {
    const endMs = performance.now() + SETTLE_MS_MAX;
    do {
      // A job that the last write has scheduled needs a moment to begin.
      await sleep(SETTLE_POLL_MS);
      if (this.#parts.database.isCompacting?.() !== true) return true;
    } while (performance.now() < endMs);
    return false;
  }

  #release(): Promise<void> {
    this.#isUrgent = true;
    return this.#reserve.release();
  }
}
