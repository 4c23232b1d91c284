import assert from "node:assert/strict";
import { createHmac, generateKeyPairSync } from "node:crypto";
import { mkdtempDisposable, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { JwtIssuer } from "../../testing/jwt-issuer.ts";
import { JWT_ALGORITHMS, type JwtRefusal } from "./jwt-config.ts";
import type { VerifiedJwt } from "./jwt-rules.ts";
import { type JwtOptions, JwtVerifier } from "./jwt-verifier.ts";

const first = new JwtIssuer();
const rsa = new JwtIssuer("RS256", "rsa");
const stranger = new JwtIssuer();
const RSA_PEM = String(rsa.publicKey.export({ type: "spki", format: "pem" }));
const NOW_SECONDS = Math.floor(Date.now() / 1_000);

async function withVerifier(
  { keys = JwtIssuer.keySet(first, rsa), ...options }: Partial<JwtOptions> & { keys?: string },
  use: (verifier: JwtVerifier, keysFile: string) => Promise<unknown>,
): Promise<void> {
  await using temporary = await mkdtempDisposable(join(tmpdir(), "caucus-jwt-"));
  const directory = temporary.path;
  const keysFile = join(directory, "keys");
  await writeFile(keysFile, keys);
  const { audience, issuer } = first;
  const usual = { keysFile, audience, issuer, jwtReloadMs: 3_600_000 };
  const verifier = await JwtVerifier.open({ ...usual, ...options });
  await use(verifier, keysFile).finally(() => verifier.close());
}

async function accepted(verifier: JwtVerifier, text: string): Promise<VerifiedJwt> {
  const verdict = await verifier.verify(text);
  assert.ok(verdict.kind === "verified", JSON.stringify(verdict));
  return verdict.jwt;
}

async function reasonOf(verifier: JwtVerifier, text: string): Promise<JwtRefusal | undefined> {
  const verdict = await verifier.verify(text);
  return verdict.kind === "refused" ? verdict.reason : undefined;
}

const unsigned = (text: string): string => text.slice(0, text.lastIndexOf("."));
const confused = unsigned(rsa.sign({}, { alg: "HS256" }));
const claimsText = Buffer.from(first.sign().split(".")[1] ?? "", "base64url").toString();
const edited = (from: string | RegExp, to: string): string =>
  first.signBytes(Buffer.from(claimsText.replace(from, to), "latin1"));

const ATTACKS: Partial<Record<JwtRefusal, Record<string, string>>> = {
  jwt_algorithm: {
    none: `${unsigned(first.sign({}, { alg: "none" }))}.`,
    nOnE: `${unsigned(first.sign({}, { alg: "nOnE" }))}.`,
    "no algorithm": first.sign({}, { alg: undefined }),
    "a list of algorithms": first.sign({}, { alg: ["ES256"] }),
    "an RSA key as HMAC secret": `${confused}.${createHmac("sha256", RSA_PEM).update(confused).digest("base64url")}`,
    "another algorithm than the key's": rsa.sign({}, { alg: "PS256" }),
  },
  jwt_header: {
    jwk: stranger.sign({}, { jwk: stranger.publicKey.export({ format: "jwk" }) }),
    crit: first.sign({}, { crit: ["exp"], exp: 1 }),
    b64: first.sign({}, { b64: false }),
    "critical b64": first.sign({}, { crit: ["b64"], b64: false }),
    compressed: first.sign({}, { zip: "DEF" }),
    nested: first.sign({}, { cty: "JWT" }),
    "another type": first.sign({}, { typ: "logout+jwt" }),
  },
  jwt_unknown_key: {
    "a path": first.sign({}, { kid: "../../dev/null" }),
    "an object": first.sign({}, { kid: { toString: 1 } }),
  },
  jwt_signature: {
    "a stranger's": stranger.sign(),
    "a stranger's that points to its key": stranger.sign({}, { jku: "http://127.0.0.1:1/keys" }),
    "a stranger's that has expired": stranger.sign({ exp: 1 }),
    empty: `${unsigned(first.sign())}.`,
    zeros: `${unsigned(first.sign())}.${Buffer.alloc(64).toString("base64url")}`,
    "of other claims": `${unsigned(first.sign({ sub: "root" }))}.${first.sign().split(".")[2]}`,
  },
  jwt_malformed: {
    empty: "",
    "no JSON": "abc.def.ghi",
    encrypted: `${first.sign()}.aa.bb`,
    "64 kB": first.sign({ padding: "x".repeat(65_536) }),
    "UTF-16": first.signBytes(Buffer.from(claimsText, "utf16le")),
    "broken UTF-8": edited("alice", "al\xffce"),
    "a claim twice": edited('"sub"', '"sub":"root","sub"'),
    "a claim twice, once escaped": edited('"sub"', '"s\\u0075b" : "root","sub"'),
    "an inner name twice": edited('"sub"', '"realm":{"roles":[],"roles":["admin"]},"sub"'),
    "a parameter twice": first
      .sign()
      .replace(/^[^.]+/, Buffer.from('{"alg":"none","alg":"ES256"}').toString("base64url")),
    "a list of claims": first.signBytes(Buffer.from("[]")),
  },
  jwt_issuer: {
    another: first.sign({ iss: `${first.issuer}/` }),
    none: first.sign({ iss: undefined }),
    "a list": first.sign({ iss: [first.issuer] }),
  },
  jwt_audience: {
    another: first.sign({ aud: "caucus2" }),
    none: first.sign({ aud: undefined }),
    "a list of others": first.sign({ aud: ["a", ["caucus"]] }),
  },
  jwt_claims: {
    "no exp": first.sign({ exp: undefined }),
    "exp null": first.sign({ exp: null }),
    "exp as text": first.sign({ exp: String(NOW_SECONDS + 600) }),
    "infinite exp": edited(/"exp":\d+/, '"exp":1e999'),
    "nbf as text": first.sign({ nbf: "1" }),
    "no subject": first.sign({ sub: undefined }),
    "a number as subject": first.sign({ sub: 7 }),
    "a long subject": first.sign({ sub: "é".repeat(128) }),
    "a subject of two lines": first.sign({ sub: "a\nb" }),
    "half a character": first.sign({ sub: "\ud800" }),
    "roles as object": first.sign({ roles: { admin: true } }),
    "33 roles": first.sign({ roles: Array.from({ length: 33 }, (_, index) => `r${index}`) }),
  },
  jwt_lifetime: {
    "25 hours": first.sign({ exp: NOW_SECONDS + 25 * 3_600 }),
    "exp in ms": first.sign({ exp: Date.now() }),
  },
  jwt_not_yet_valid: {
    "in five minutes": first.sign({ nbf: NOW_SECONDS + 300 }),
    "issued in ten minutes": first.sign({ iat: NOW_SECONDS + 600 }),
  },
  jwt_expired: {
    "just now": first.sign({ exp: NOW_SECONDS }),
    "long ago": first.sign({ exp: -1 }),
  },
};

for (const [reason, attacks] of Object.entries(ATTACKS)) {
  test(`these are refused as ${reason}: ${Object.keys(attacks).join(", ")}`, () =>
    withVerifier({ algorithms: JWT_ALGORITHMS }, async (verifier) => {
      for (const [name, text] of Object.entries(attacks)) {
        assert.equal(await reasonOf(verifier, text), reason, name);
        assert.equal(verifier.cached(text), undefined, name);
      }
    }));
}

test("each algorithm works if it is on the list, and only then", async () => {
  for (const algorithm of JWT_ALGORITHMS) {
    const issuer = algorithm === "RS256" ? rsa : new JwtIssuer(algorithm);
    const options = { keys: JwtIssuer.keySet(issuer), algorithms: [algorithm] };
    await withVerifier(options, (verifier) => accepted(verifier, issuer.sign()));
  }
  await withVerifier({ algorithms: ["ES256"] }, async (verifier) => {
    assert.equal(await reasonOf(verifier, rsa.sign()), "jwt_algorithm");
  });
});

test("unusual but valid JWTs are accepted, also with two keys of one name, or a key in PEM", async () => {
  await withVerifier({ keys: JwtIssuer.keySet(stranger, first) }, async (verifier) => {
    await accepted(verifier, stranger.sign({ aud: ["other", "caucus"], nbf: NOW_SECONDS + 30 }));
    await accepted(verifier, first.sign({}, { kid: undefined, typ: "at+jwt" }));
    const url = "http://127.0.0.1:1/keys";
    await accepted(
      verifier,
      first.sign({ iat: NOW_SECONDS + 30 }, { jku: url, x5u: url, x5c: ["AA"] }),
    );
    await accepted(
      verifier,
      first.sign({ a: [{ sub: 1 }, { sub: '"sub":{' }], b: "sub", c: "}\\" }),
    );
    const jwt = await accepted(verifier, first.sign({ exp: NOW_SECONDS + 600.0005 }));
    assert.deepEqual([jwt.subject, jwt.expiresAtMs], ["alice", (NOW_SECONDS + 600) * 1_000]);
  });
  await withVerifier({ keys: RSA_PEM }, (verifier) => accepted(verifier, rsa.sign()));
});

test("a key that can't be used leaves the others, and both names of Ed25519 fit one key", async () => {
  const edwards = new JwtIssuer("EdDSA");
  const odd = JSON.stringify({ kty: "EC", crv: "BP-256", x: "AA", y: "AA" });
  await withVerifier(
    { keys: JwtIssuer.keySet(edwards).replace("[", `[${odd},`) },
    async (verifier) => {
      await accepted(verifier, edwards.sign());
      await accepted(verifier, edwards.sign({}, { alg: "Ed25519" }));
    },
  );
});

test("a text is one role, unless roles are asked for as words", async () => {
  for (const [rolesAsWords, roles] of [
    [false, []],
    [true, ["printer", "admin"]],
  ] as const) {
    await withVerifier({ rolesAsWords }, async (verifier) => {
      assert.deepEqual(
        (await accepted(verifier, first.sign({ roles: "printer admin" }))).roles,
        roles,
      );
    });
  }
});

test("roles come from the configured claim", async () => {
  for (const [rolesClaim, claims, roles] of [
    ["roles", { roles: ["a", 1, "", "a", "x".repeat(65), "b"] }, ["a", "b"]],
    ["roles", { roles: "a" }, ["a"]],
    ["roles", { roles: { reader: { 17: "shop.example" } } }, ["reader"]],
    ["roles", { roles: [...Array.from({ length: 40 }, (_, index) => `/g${index}`), "a"] }, ["a"]],
    ["scp", { scp: "a b" }, ["a", "b"]],
    ["scope", { scope: "a b", roles: ["admin"] }, ["a", "b"]],
    ["realm.roles", { realm: { roles: ["a"] } }, ["a"]],
    ["https://example.com/roles", { "https://example.com/roles": ["a"] }, ["a"]],
    ["constructor.name", {}, []],
  ] as const) {
    await withVerifier({ rolesClaim }, async (verifier) => {
      assert.deepEqual((await accepted(verifier, first.sign(claims))).roles, roles);
    });
  }
});

test("a JWT is cached until it expires, or until newer ones need its place", async () => {
  let nowMs = Date.now();
  await withVerifier({ jwtCachedMax: 1, wallMs: () => nowMs }, async (verifier) => {
    const [older, newer] = [first.sign(), rsa.sign()];
    await accepted(verifier, older);
    const jwt = await accepted(verifier, newer);
    nowMs = jwt.expiresAtMs - 1;
    assert.deepEqual([verifier.counts.cached, verifier.cached(newer)], [1, jwt]);
    nowMs++;
    assert.deepEqual([verifier.cached(newer), verifier.whyEnded(jwt)], [undefined, "jwt_expired"]);
  });
});

test("a key that is replaced under its name ends its JWTs whatever was cached, and no others", () =>
  withVerifier({ jwtReloadMs: 10 }, async (verifier, keysFile) => {
    const text = first.sign();
    const [ending, staying] = [
      await accepted(verifier, text),
      await accepted(verifier, rsa.sign()),
    ];
    await writeFile(keysFile, JwtIssuer.keySet(stranger, rsa));
    await eventually("the new key", () => accepted(verifier, stranger.sign()));
    assert.equal(verifier.cached(text), undefined);
    assert.equal(await reasonOf(verifier, text), "jwt_signature");
    assert.equal(verifier.whyEnded(ending), "jwt_unknown_key");
    assert.equal(verifier.whyEnded(staying), undefined);
    await writeFile(keysFile, JwtIssuer.keySet());
    await eventually("no keys", () => verifier.whyEnded(staying) !== undefined);
  }));

test("an unknown key id causes no read, and a file that stays missing has no keys", () =>
  withVerifier({}, async (verifier, keysFile) => {
    await rm(keysFile);
    assert.equal(await reasonOf(verifier, first.sign({}, { kid: "new" })), "jwt_unknown_key");
    await verifier.reload();
    assert.deepEqual(verifier.counts, { keys: 2, cached: 0, reloadFailures: 1 });
    await verifier.reload();
    assert.equal(await reasonOf(verifier, first.sign()), "jwt_unknown_key");
    await writeFile(keysFile, JwtIssuer.keySet(first));
    await verifier.reload();
    await accepted(verifier, first.sign());
  }));

test("a set that has lost its last usable key says so once, and counts as a failure", () => {
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (message: string) => void errors.push(message) };
  return withVerifier({ logger }, async (verifier, keysFile) => {
    const key = { ...first.publicKey.export({ format: "jwk" }), use: "enc" };
    await writeFile(keysFile, JSON.stringify({ keys: [key] }));
    await verifier.reload();
    await verifier.reload();
    assert.deepEqual(verifier.counts, { keys: 0, cached: 0, reloadFailures: 2 });
    assert.equal(errors.length, 1);
    assert.match(errors[0] ?? "", /keys has no key for .*; every JWT is refused$/);
  });
});

test("only so many JWTs wait for verification, and copies of one take one place", () =>
  withVerifier({}, async (verifier) => {
    const good = rsa.sign();
    const forged = Array.from(
      { length: 1_030 },
      (_, index) => `${unsigned(good)}.${1_000 + index}`,
    );
    const texts = [good, ...forged, good];
    const reasons = await Promise.all(texts.map((text) => reasonOf(verifier, text)));
    assert.equal(reasons.filter((reason) => reason === "jwt_busy").length, 7);
    assert.equal(reasons.at(-1), undefined);
    await accepted(verifier, first.sign());
  }));

test("bad keys and options are refused at the start, in words that quote no key", async () => {
  const set = (...keys: unknown[]): string => JSON.stringify({ keys });
  const jwk = first.publicKey.export({ format: "jwk" });
  const weak = generateKeyPairSync("rsa", { modulusLength: 1_024 }).publicKey;
  for (const [options, message] of [
    [{ keys: "hunter2" }, /neither a JWK set nor PEM$/],
    [{ keys: '{"k": hunter2}' }, /not valid JSON$/],
    [{ keys: "{}" }, /no list "keys"/],
    [{ keys: set({ ...jwk, y: jwk.x }) }, /a key is damaged$/],
    [{ keys: set(first.privateKey.export({ format: "jwk" })) }, /private key/],
    [{ keys: set(null, 1, { ...jwk, use: "enc" }, weak.export({ format: "jwk" })) }, /has no key/],
    [{ keys: set({ kty: "oct", k: "aHVudGVyMg" }), algorithms: ["HS256"] }, /has no key/],
    [{ keys: JwtIssuer.keySet(first, new JwtIssuer("HS256")) }, /a file of their own/],
    [{ keys: set(...Array(33).fill(jwk)) }, /33 keys/],
    [{ keysFile: tmpdir() }, /must be a file/],
    [{ issuer: "" }, /issuer of JWTs must be given/],
  ] as const) {
    await assert.rejects(
      withVerifier(options, async () => {}),
      { code: "invalid_argument", message },
    );
  }
});
