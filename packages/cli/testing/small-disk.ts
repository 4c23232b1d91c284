/** A real file system in a file, mounted for one test. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import {
  closeSync,
  fstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  realpathSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { needs } from "@caucus/base/testing";
import { startProgram } from "./caucus-process.ts";

const FORMATS = {
  ext4: ["-q", "-m", "0", "-b", "4096", "-N", "2048", "-e", "remount-ro"],
  btrfs: ["-q"],
} as const;

/** `EXT4_IOC_SHUTDOWN` with `EXT4_GOING_FLAGS_NOLOGFLUSH`. Node.js has no call for it. */
const SHUT_DOWN = 'ioctl(STDIN, 0x8004587D, $flags = pack("L", 2)) or die "$!\\n"';

/** Why tests can't mount this kind of file system here; false if they can. */
export function whyNoDisks(kind: keyof typeof FORMATS): string | false {
  const hasLoops = process.getuid?.() === 0 && spawnSync("losetup", ["-f"]).status === 0;
  return hasLoops ? needs(`mkfs.${kind}`).skip : "needs root and loop devices";
}

export class SmallDisk {
  readonly #directory = mkdtempSync(join(tmpdir(), "caucus-disk-"));
  readonly #image = join(this.#directory, "image");
  readonly path: string = join(this.#directory, "mounted");
  readonly #foreign = join(this.path, "foreign");

  constructor(mebibytes: number, kind: keyof typeof FORMATS = "ext4") {
    writeFileSync(this.#image, "");
    truncateSync(this.#image, mebibytes * 2 ** 20);
    execFileSync(`mkfs.${kind}`, [...FORMATS[kind], this.#image], { stdio: "pipe" });
    mkdirSync(this.path);
    this.mount();
  }

  mount(options = "rw"): void {
    execFileSync("mount", ["-o", `loop,${options}`, this.#image, this.path]);
  }

  /** Fails while any file is open. */
  unmount(): void {
    execFileSync("umount", [this.path], { stdio: "pipe" });
  }

  /** Takes the blocks that are free now, as another program might, but no reserve that is given up meanwhile. */
  async fill(): Promise<void> {
    this.#assertMounted();
    const { bavail, bsize } = statfsSync(this.path);
    const line = `head -c ${bavail * bsize} /dev/zero >> "$0"`;
    await startProgram("sh", ["-c", line, this.#foreign]).ended;
  }

  takeInodes(): void {
    this.#assertMounted();
    mkdirSync(this.#foreign);
    spawnSync("sh", ["-c", 'n=0; while true > "$0/$n"; do n=$((n+1)); done', this.#foreign]);
  }

  /** Undoes `fill` and `takeInodes`. */
  giveBack(): void {
    rmSync(this.#foreign, { recursive: true });
  }

  /** Makes ext4 do what it does after an error: refuse all writes until it is mounted anew. */
  turnReadOnly(): void {
    spawnSync("mount", ["-o", "remount,abort", this.path]);
  }

  /** Stops ext4 as a loss of power does: all that is not synced is lost. Then unmount it, and mount it again. */
  losePower(): void {
    const descriptor = openSync(this.path, "r");
    try {
      // On any other descriptor, the call would stop a file system of the machine.
      const { dev } = fstatSync(descriptor);
      const device = `${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >> 12) & 0xfff00)}`;
      const image = readFileSync(`/sys/dev/block/${device}/loop/backing_file`, "utf8");
      assert.equal(image.trimEnd(), realpathSync(this.#image), "it is not this test's device");
      execFileSync("perl", ["-e", SHUT_DOWN], { stdio: [descriptor, "pipe", "pipe"] });
    } finally {
      closeSync(descriptor);
    }
  }

  /** Sets a quota of btrfs, which `statfs` does not show. */
  limit(size: string): void {
    execFileSync("btrfs", ["quota", "enable", this.path]);
    execFileSync("btrfs", ["qgroup", "limit", size, this.path]);
  }

  remove(): void {
    spawnSync("umount", [this.path]);
    rmSync(this.#directory, { recursive: true });
  }

  /** Without the mount, a test would fill the disk of the machine. */
  #assertMounted(): void {
    assert.notEqual(statSync(this.path).dev, statSync(this.#directory).dev, "it is not mounted");
  }
}
