import { assert } from "@caucus/base";
import {
  encodeSealHeader,
  nonceOf,
  SESSION_BYTES,
  type SealHeader,
  type Stamp,
} from "../../wire/seal-codec.ts";
import type { SealConfig, SealCrypto, SessionCipher } from "./seal-options.ts";

/** This run of the node: seals what it sends, and recognizes its own stamps. */
export class OwnSession {
  readonly #config: SealConfig;
  readonly #crypto: SealCrypto;
  readonly #session: Uint8Array;
  readonly #startMs: number;
  #derived: { readonly key: Uint8Array; readonly cipher: SessionCipher } | undefined;
  /** Continues when the key changes, because an earlier key may come back. */
  #counter = 0;

  constructor(config: SealConfig, crypto: SealCrypto, nowMs: number) {
    this.#config = config;
    this.#crypto = crypto;
    this.#session = crypto.randomBytes(SESSION_BYTES);
    this.#startMs = nowMs;
  }

  /** Of the datagram that was sealed last. */
  get counter(): number {
    return this.#counter;
  }

  seal(kind: SealHeader["kind"], body: Uint8Array, addressee: Stamp, nowMs: number): Uint8Array {
    const [first] = this.#config.keys();
    assert(first !== undefined, "the key ring of sealed gossip is empty");
    const { id: keyId, key } = first;
    const session = this.#session;
    if (this.#derived?.key !== key)
      this.#derived = { key, cipher: this.#crypto.cipher(key, session) };
    const counter = ++this.#counter;
    const sender = { session, seconds: Math.floor((nowMs - this.#startMs) / 1_000) };
    const header = encodeSealHeader({ kind, keyId, counter, sender, addressee });
    return this.#derived.cipher.seal(nonceOf(counter), header, body);
  }

  isOwn({ session }: Stamp): boolean {
    return session.every((byte, at) => byte === this.#session[at]);
  }

  /** G29: whether a datagram with this addressee was sealed for this run, and not long ago. */
  isFresh(addressee: Stamp, nowMs: number): boolean {
    const ageMs = nowMs - this.#startMs - addressee.seconds * 1_000;
    return this.isOwn(addressee) && ageMs <= this.#config.ageMsMax;
  }
}
