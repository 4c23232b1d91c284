import { latin1 } from "@caucus/base";
import { nonceOf, SEAL_HEADER_BYTES, type SealHeader } from "../../wire/seal-codec.ts";
import { ReplayWindow } from "./replay-window.ts";
import type { SealConfig, SealCrypto, SessionCipher } from "./seal-options.ts";

interface SenderSession {
  /** The key of the ring from which `cipher` was derived. */
  key: Uint8Array;
  cipher: SessionCipher;
  readonly window: ReplayWindow;
  heardMs: number;
}

type NotOpened = "unknown_key" | "replayed" | "bad_tag" | "no_room";

/** Opens the datagrams of other nodes, each of them once. Only authentic ones leave a trace. */
export class SenderSessions {
  readonly #config: SealConfig;
  readonly #crypto: SealCrypto;
  readonly #sessions = new Map<string, SenderSession>();

  constructor(config: SealConfig, crypto: SealCrypto) {
    this.#config = config;
    this.#crypto = crypto;
  }

  /** Returns the body, or why there is none. The cheapest checks come first. */
  open(header: SealHeader, datagram: Uint8Array, nowMs: number): Uint8Array | NotOpened {
    const { counter, keyId, sender } = header;
    const key = this.#config.keys().find(({ id }) => id === keyId)?.key;
    if (key === undefined) return "unknown_key";
    const name = latin1(sender.session);
    const known = this.#sessions.get(name);
    if (known?.window.has(counter)) return "replayed";
    const cipher = known?.key === key ? known.cipher : this.#crypto.cipher(key, sender.session);
    const body = cipher.open(
      nonceOf(counter),
      datagram.subarray(0, SEAL_HEADER_BYTES),
      datagram.subarray(SEAL_HEADER_BYTES),
    );
    if (body === undefined) return "bad_tag";
    if (known === undefined && !this.#makeRoom(nowMs)) return "no_room";
    const session = known ?? { key, cipher, window: new ReplayWindow(), heardMs: nowMs };
    if (known === undefined) this.#sessions.set(name, session);
    session.key = key;
    session.cipher = cipher;
    session.heardMs = nowMs;
    session.window.add(counter);
    return body;
  }

  /**
   * G28: a session is forgotten only when all that it has sent is too old to be believed. Returns
   * whether there is room for another one.
   */
  #makeRoom(nowMs: number): boolean {
    for (const [name, { heardMs }] of this.#sessions) {
      if (nowMs - heardMs > this.#config.ageMsMax) this.#sessions.delete(name);
    }
    return this.#sessions.size < this.#config.sessionsMax;
  }
}
