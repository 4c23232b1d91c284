import type { NumberOptions, OptionProblems } from "@caucus/base";
import { checkType } from "../given-values.ts";

const KEY_BYTES = 32;

export interface SealKey {
  /** A u32 that names the key. It is public: every datagram shows it. */
  readonly id: number;
  /** 32 random bytes. */
  readonly key: Uint8Array;
}

export interface SealOptions {
  /**
   * `required` neither sends nor accepts plain gossip. `mixed` does both, so that a running cluster
   * can move from plain to sealed gossip; it keeps nobody out. It is read for each datagram.
   */
  readonly mode: () => "mixed" | "required";
  /**
   * The key ring, which must never be empty: the first key seals, and all keys open. It is read for
   * each datagram, so it can change while the node runs. What is derived from a key is kept for as
   * long as `key` is the same object.
   */
  readonly keys: () => readonly SealKey[];
  /**
   * A datagram that was under way for longer than this is not believed. Keep it below both grace
   * periods. Default five minutes.
   */
  readonly ageMsMax?: number | undefined;
  /** Maximum number of senders whose datagrams are tracked. Default 16,384. */
  readonly sessionsMax?: number | undefined;
}

interface SealNumbers {
  readonly ageMsMax: number;
  readonly sessionsMax: number;
}

export type SealConfig = Pick<SealOptions, "mode" | "keys"> & SealNumbers;

const SEAL_OPTIONS: NumberOptions<SealNumbers> = {
  // Stamps have whole seconds, so much less would refuse fresh datagrams.
  ageMsMax: { default: 300_000, min: 4_000, unit: "ms" },
  sessionsMax: 16_384,
};

/** Fills in defaults, and adds all invalid options to `problems`. */
export function resolveSealConfig(options: SealOptions, problems: OptionProblems): SealConfig {
  const { mode, keys, ...numbers } = options;
  checkType("seal.mode", mode, "function");
  checkType("seal.keys", keys, "function");
  if (!["mixed", "required"].includes(mode()))
    problems.add("seal.mode", mode(), "mixed or required");
  if (keys().length === 0) problems.add("the number of seal.keys", 0, "at least 1");
  for (const { id, key } of keys()) {
    if (id !== id >>> 0) problems.add("the id of a seal key", id, "an integer from 0 to 2^32 - 1");
    if (key.length !== KEY_BYTES) {
      problems.add("the length of a seal key", key.length, `${KEY_BYTES} bytes`);
    }
  }
  return { mode, keys, ...problems.numbers(SEAL_OPTIONS, numbers) };
}

/** As logs and messages show it: eight hexadecimal digits. */
export function formatKeyId(id: number): string {
  return id.toString(16).padStart(8, "0");
}

/** The cryptography that sealed gossip needs. */
export interface SealCrypto {
  /** Must never repeat, not even in another process. */
  randomBytes(length: number): Uint8Array;
  /** Derives the key of one session from a key of the ring. */
  cipher(key: Uint8Array, session: Uint8Array): SessionCipher;
}

/** Authenticated encryption with a tag of 16 bytes. `header` is authenticated but not encrypted. */
export interface SessionCipher {
  /** Returns the whole datagram: header, encrypted body and tag. */
  seal(nonce: Uint8Array, header: Uint8Array, body: Uint8Array): Uint8Array;
  /** `sealed` is all that follows the header. Returns undefined if anything was altered. */
  open(nonce: Uint8Array, header: Uint8Array, sealed: Uint8Array): Uint8Array | undefined;
}
