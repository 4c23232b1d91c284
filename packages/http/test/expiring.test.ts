import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { JwtVerifier, NodeSecurity } from "@caucus/security";
import { issueInChain, JwtIssuer } from "@caucus/security/testing";
import { bearer, root, secret, serveSecured } from "./secured-api.ts";

const DAY_MS = 86_400_000;

test("N106: each kind of credential is listed near its end, unless it is short-lived or unused", async (t) => {
  const startMs = Date.now();
  const inDays = (days: number): number => startMs + days * DAY_MS;
  const top = await issueInChain("top", { endMs: inDays(900) });
  const middle = await issueInChain("middle", { by: top, endMs: inDays(90) });
  const security = await NodeSecurity.create({ ring: [secret], clientCa: top.cert });
  const [signer, folder] = [new JwtIssuer(), mkdtempSync(join(tmpdir(), "caucus-test-"))];
  t.after(() => rmSync(folder, { recursive: true }));
  const [keysFile, { audience, issuer }] = [join(folder, "keys"), signer];
  writeFileSync(keysFile, JwtIssuer.keySet(signer));
  const jwt = await JwtVerifier.open({ keysFile, audience, issuer, jwtLifetimeMsMax: 99 * DAY_MS });
  t.after(() => jwt.close());
  const api = await serveSecured(t, { jwt, security });
  const consul = await api.json(root, "PUT /v1/acl/token", { ExpirationTTL: `${93 * 24}h` });
  const certificate = async (name: string, by: typeof top, days: number) => {
    const { chain, key } = await issueInChain(name, { by, isLeaf: true, endMs: inDays(days) });
    return { ca: root.ca, cert: chain, key };
  };
  const clients = [
    { ...(await certificate("ending", top, 89)), ...(await api.user("beside", {}, 300 * DAY_MS)) },
    await certificate("of-middle", middle, 800),
    await certificate("lasting", top, 800),
    await api.user("ending", {}, 91 * DAY_MS),
    bearer(signer.sign({ iat: startMs / 1_000, exp: Math.floor(inDays(92) / 1_000) })),
    bearer(String(consul["SecretID"])),
    await api.user("short", {}, DAY_MS),
  ];
  const viewer = await api.user("viewer", { rights: ["cluster:view"] }, 300 * DAY_MS);
  await api.user("unused", {}, 90 * DAY_MS);
  const listedOn = async (day: number): Promise<string[]> => {
    api.data.access.dateMs = () => inDays(day);
    for (const client of clients) await api.ask(client, "GET /api/auth/whoami");
    const { expiring } = await api.json(viewer, "GET /api/auth/refusals");
    return (expiring as { user: string }[]).map(({ user }) => user);
  };
  assert.deepEqual([await listedOn(0.875), await listedOn(74)], [[], []]);
  assert.deepEqual(await listedOn(80), [
    "cert:ending",
    "cert:of-middle",
    "token:ending",
    "jwt:alice",
    `consul:${consul["AccessorID"]}`,
  ]);
  assert.equal(await api.count("auth_credentials_expiring"), 5);
});
