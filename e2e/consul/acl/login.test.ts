import assert from "node:assert/strict";
import { generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { eventually, portOf } from "@caucus/base/testing";
import { startSecured } from "./secured-cluster.ts";

type Token = Record<"SecretID" | "AccessorID", string> & Record<string, unknown>;

function issuer(kid: string) {
  const { privateKey, publicKey } = generateKeyPairSync("ed25519");
  const part = (of: object) => Buffer.from(JSON.stringify(of)).toString("base64url");
  return {
    pem: publicKey.export({ type: "spki", format: "pem" }),
    jwk: { ...publicKey.export({ format: "jwk" }), kid },
    jwt(claims: object, typ = "JWT") {
      const signed = `${part({ alg: "EdDSA", kid, typ })}.${part({ aud: "consul.io", iat: Math.floor(Date.now() / 1e3), ...claims })}`;
      return `${signed}.${sign(null, Buffer.from(signed), privateKey).toString("base64url")}`;
    },
  };
}

const CLAIMS = {
  BoundAudiences: ["consul.io"],
  ClaimMappings: { service: "service", "/in/team": "team" },
  ListClaimMappings: { groups: "groups" },
};

test("N185: a login gives what the binding rules say, until the logout or the end of its method", async () => {
  await using secured = await startSecured();
  const { as, root, tokenWith } = secured;
  const [api, own] = [as(root), issuer("1")];
  const method = {
    Name: "jobs",
    Type: "jwt",
    MaxTokenTTL: "1h",
    Config: { ...CLAIMS, JWTValidationPubKeys: [own.pem] },
  };
  await api.ok("PUT acl/auth-method", method);
  await tokenWith("keys", 'key_prefix "" { policy = "write" }');
  await api.ok("PUT acl/role", { Name: "team-a", Policies: [{ Name: "keys" }] });
  const variable = (name: string) => `$\{value.${name}}`;
  for (const [Selector, BindType, BindName] of [
    ['"service" in value', "service", variable("service")],
    ["list.groups is not empty and value.team == c", "service", "grouped"],
    ['"ops" in list.groups', "role", `team-${variable("team")}`],
  ])
    await api.ok("PUT acl/binding-rule", { AuthMethod: "jobs", Selector, BindType, BindName });
  await api.refuses(400, /ClaimMappings/, "PUT acl/binding-rule", {
    AuthMethod: "jobs",
    BindType: "role",
    BindName: variable("other"),
  });
  const body = (BearerToken: string) => ({ AuthMethod: "jobs", BearerToken });
  const login = (claims: object) => as().ok<Token>("POST acl/login", body(own.jwt(claims)));

  const web = await login({ service: "Web" });
  assert.deepEqual(
    [web["ServiceIdentities"], web["Roles"], web["AuthMethod"]],
    [[{ ServiceName: "web" }], undefined, "jobs"],
  );
  assert.equal(
    Date.parse(`${web["ExpirationTime"]}`) - Date.parse(`${web["CreateTime"]}`),
    3_600_000,
  );
  await as(web.SecretID).register({ Name: "web" });
  await as(web.SecretID).refuses(403, /^Permission denied/, "PUT kv/k", "x");
  const ops = await login({ groups: ["dev", "ops"], in: { team: "a" } });
  await as(ops.SecretID).ok("PUT kv/k", "x");
  const groups = Array.from({ length: 1_000 }, (_, at) => `a-group-of-the-company-${at}`);
  await as().ok("POST acl/login", body(own.jwt({ groups, in: { team: "c" } }, "JOSE")));
  const hourAgo = Math.floor(Date.now() / 1e3) - 3_600;
  for (const [jwt, says] of [
    [own.jwt({ groups: ["ops"], in: { team: "b" } }), /no binding rule/],
    [own.jwt({ service: "web", aud: "other" }), /jwt_audience/],
    [own.jwt({ service: "web", iat: hourAgo }), /jwt_expired/],
    [own.jwt({ service: "web", nbf: hourAgo + 7_200 }), /jwt_not_yet_valid/],
    [issuer("1").jwt({ service: "web" }), /jwt_signature/],
    [own.jwt({ groups: "", in: { team: "c" } }), /no binding rule/],
    [own.jwt({ service: "web" }, "logout+jwt"), /jwt_header/],
    ["a.b.c", /jwt_malformed/],
  ] as const)
    await as().refuses(403, says, "POST acl/login", body(jwt));
  await as().refuses(
    400,
    /name of an identity/,
    "POST acl/login",
    body(own.jwt({ service: 'a" {} key "b' })),
  );

  await as(root).refuses(403, /wasn't created via login/, "POST acl/logout", "");
  await as(web.SecretID).ok("POST acl/logout", "");
  await as(web.SecretID).refuses(403, /^ACL not found/, "acl/token/self");
  await api.ok("DELETE acl/auth-method/jobs");
  await api.ok("PUT acl/auth-method", method);
  await as(ops.SecretID).refuses(403, /^ACL not found/, "PUT kv/k", "y");
  assert.deepEqual(
    [await api.ok("acl/binding-rules"), await api.ok("acl/tokens?authmethod=jobs")],
    [[], []],
  );
});

test("H188: keys come from the URL of the method alone, within limits on their size and the rate", async () => {
  await using secured = await startSecured();
  const { as, root } = secured;
  const [first, second] = [issuer("1"), issuer("2")];
  const asked: string[] = [];
  let keys: object[] = [
    { ...first.jwk, use: "jwt-svid" },
    { ...second.jwk, use: "x509-svid" },
  ];
  const server = createServer(({ url = "" }, answer) => {
    asked.push(url);
    if (url === "/moved") answer.writeHead(302, { location: "/elsewhere" }).end();
    else answer.end(JSON.stringify({ keys, more: url === "/large" ? "x".repeat(300_000) : "" }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  try {
    const method = (path: string) => ({
      Name: "m",
      Type: "jwt",
      Config: { ...CLAIMS, JWKSURL: `http://127.0.0.1:${portOf(server)}${path}` },
    });
    await as(root).refuses(
      503,
      /error checking JWKSURL.*302/,
      "PUT acl/auth-method",
      method("/moved"),
    );
    await as(root).refuses(503, /more than 262144 bytes/, "PUT acl/auth-method", method("/large"));
    await as(root).ok("PUT acl/auth-method", method("/keys"));
    await as(root).ok("PUT acl/binding-rule", {
      AuthMethod: "m",
      BindType: "service",
      BindName: "web",
    });
    const login = (jwt: string) =>
      as().ask("POST acl/login", { AuthMethod: "m", BearerToken: jwt });
    assert.equal((await login(first.jwt({}))).status, 200);
    const beganMs = performance.now();
    for (let count = 0; count < 20; count++)
      assert.equal((await login(second.jwt({}))).status, 403);
    assert.ok(asked.length <= 4 + (performance.now() - beganMs) / 2_000, asked.join());
    keys = [second.jwk];
    await eventually(
      "the new key counts",
      async () => (await login(second.jwt({}))).status === 200,
    );
    assert.equal((await login(first.jwt({}))).status, 403);
    assert.deepEqual([...new Set(asked)], ["/moved", "/large", "/keys"]);
  } finally {
    server.close().closeAllConnections();
  }
});

test("a token has the Name that it is given, or that the format of its method makes", async () => {
  await using secured = await startSecured();
  const [api, own] = [secured.as(secured.root), issuer("1")];
  const named = await api.ok<Token>("PUT acl/token", { Name: "deploy" });
  const path = `acl/token/${named.AccessorID}`;
  await api.ok(`PUT ${path}`, { ...(await api.ok<Token>(path)), Description: "changed" });
  assert.equal((await api.ok<Token>(path))["Name"], "deploy");
  assert.equal((await api.ok<Token>(`PUT ${path}/clone`, { Name: "x" }))["Name"], undefined);

  const Config = { ...CLAIMS, JWTValidationPubKeys: [own.pem] };
  const method = (...variables: string[]) => {
    const TokenNameFormat = variables.map((name) => `$\{${name}}`).join("-");
    return { Name: "jobs", Type: "jwt", Config, TokenNameFormat };
  };
  await api.refuses(400, /TokenNameFormat/, "PUT acl/auth-method", method("value.other"));
  await api.ok(
    "PUT acl/auth-method",
    method("auth_method_type", "auth_method_name", "value.service"),
  );
  await api.ok("PUT acl/binding-rule", {
    AuthMethod: "jobs",
    BindType: "service",
    BindName: "web",
  });
  const body = { AuthMethod: "jobs", BearerToken: own.jwt({ service: "Web" }) };
  const token = await secured.as().ok<Token>("POST acl/login", body);
  assert.match(`${token["Name"]}`, /^jwt-jobs-Web-\d+$/);
});
