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
