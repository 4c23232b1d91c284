import {
  constants,
  createHmac,
  generateKeyPairSync,
  generateKeySync,
  type KeyObject,
  sign,
} from "node:crypto";
import type { JwtAlgorithm } from "../src/credentials/jwt-config.ts";

/** Signs whatever it is given, also what no library would. It shares no code with the verifier. */
export class JwtIssuer {
  readonly issuer = "https://issuer.example";
  readonly audience = "caucus";
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
  readonly #header: { readonly alg: JwtAlgorithm; readonly kid: string };

  constructor(alg: JwtAlgorithm = "ES256", kid = "first") {
    const { privateKey, publicKey } = keyPairFor(alg);
    this.publicKey = publicKey;
    this.privateKey = privateKey;
    this.#header = { alg, kid };
  }

  /** The content of a file with the keys of these issuers. */
  static keySet(...issuers: readonly JwtIssuer[]): string {
    const keys = issuers.map((each) => ({
      ...each.publicKey.export({ format: "jwk" }),
      ...each.#header,
    }));
    return JSON.stringify({ keys });
  }

  /** By default for `alice`, without roles, for ten minutes. Undefined removes a field. */
  sign(claims: object = {}, header: object = {}): string {
    const exp = Math.floor(Date.now() / 1_000) + 600;
    const all = { iss: this.issuer, aud: this.audience, sub: "alice", exp, ...claims };
    return this.signBytes(Buffer.from(JSON.stringify(all)), header);
  }

  signBytes(payload: Buffer, header: object = {}): string {
    const head = Buffer.from(JSON.stringify({ ...this.#header, ...header }));
    const signed = `${head.toString("base64url")}.${payload.toString("base64url")}`;
    return `${signed}.${this.#signatureOf(Buffer.from(signed)).toString("base64url")}`;
  }

  #signatureOf(bytes: Buffer): Buffer {
    const { alg } = this.#header;
    const key = this.privateKey;
    if (alg === "HS256") return createHmac("sha256", key).update(bytes).digest();
    if (alg.startsWith("Ed")) return sign(undefined, bytes, key);
    const saltLength = Number(alg.slice(2)) / 8;
    const pss = alg.startsWith("PS") && { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength };
    return sign(`sha${alg.slice(2)}`, bytes, { key, dsaEncoding: "ieee-p1363", ...pss });
  }
}

function keyPairFor(alg: JwtAlgorithm): { publicKey: KeyObject; privateKey: KeyObject } {
  if (alg.startsWith("Ed")) return generateKeyPairSync("ed25519");
  if (alg === "ES512") return generateKeyPairSync("ec", { namedCurve: "P-521" });
  if (alg.startsWith("ES")) return generateKeyPairSync("ec", { namedCurve: `P-${alg.slice(2)}` });
  if (alg !== "HS256") return generateKeyPairSync("rsa", { modulusLength: 2_048 });
  const shared = generateKeySync("hmac", { length: 256 });
  return { publicKey: shared, privateKey: shared };
}
