import {
  createCipheriv,
  createDecipheriv,
  createHmac,
  createSecretKey,
  randomBytes,
} from "node:crypto";
import type { SealCrypto } from "./core/seal/seal-options.ts";
import { TAG_BYTES } from "./wire/seal-codec.ts";

const ALGORITHM = "aes-256-gcm";
/** Without this, Node accepts tags as short as four bytes. */
const WHOLE_TAG = { authTagLength: TAG_BYTES };
const LABEL = "caucus gossip session 1";

/** AES-256-GCM, with the key of each session derived by HKDF-SHA-256. */
export const aesGcm: SealCrypto = {
  randomBytes: (length) => new Uint8Array(randomBytes(length)),
  cipher(ringKey, session) {
    // One block of HKDF-Expand. The ring's key is already uniform, so nothing needs extracting.
    const hmac = createHmac("sha256", ringKey).update(LABEL).update(session).update("\x01");
    const key = createSecretKey(hmac.digest());
    return {
      seal(nonce, header, body) {
        const cipher = createCipheriv(ALGORITHM, key, pooled(nonce), WHOLE_TAG);
        cipher.setAAD(pooled(header));
        return asArray(
          Buffer.concat([header, cipher.update(body), cipher.final(), cipher.getAuthTag()]),
        );
      },
      open(nonce, header, sealed) {
        const decipher = createDecipheriv(ALGORITHM, key, pooled(nonce), WHOLE_TAG);
        decipher.setAAD(header);
        const body = decipher.update(sealed.subarray(0, -TAG_BYTES));
        try {
          decipher.setAuthTag(sealed.subarray(-TAG_BYTES)).final();
        } catch {
          return undefined;
        }
        return asArray(body);
      },
    };
  },
};

/** Native code would move a small array off V8's heap, which costs more than a copy in Node's pool. */
function pooled(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes);
}

/** Readers are faster on plain arrays than on a Buffer. */
function asArray({ buffer, byteOffset, length }: Buffer): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}
