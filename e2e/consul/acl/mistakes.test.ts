import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { RegistryCluster, runCommand } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { temporaryFolder } from "../../testing/programs.ts";
import { ConsulApi } from "../consul-api.ts";
import { startSecured } from "./secured-cluster.ts";

type Shown = Record<"AccessorID" | "SecretID" | "ID" | "Name", string>;

const PEM = generateKeyPairSync("ed25519").publicKey.export({ type: "spki", format: "pem" });
const HOLDINGS = {
  Policies: [{ Name: "p" }],
  ServiceIdentities: [{ ServiceName: "web" }],
  NodeIdentities: [{ NodeName: "n", Datacenter: "dc1" }],
  TemplatedPolicies: [{ TemplateName: "builtin/node", TemplateVariables: { Name: "n" } }],
};
const BODIES = {
  policy: { Name: "p", Rules: 'mesh = "read"' },
  role: { Name: "r", ...HOLDINGS },
  token: { Roles: [{ Name: "r" }], ExpirationTTL: "1h", ...HOLDINGS },
  "auth-method": { Name: "m", Type: "jwt", Config: { JWTValidationPubKeys: [PEM] } },
  "binding-rule": {
    AuthMethod: "m",
    BindType: "templated-policy",
    BindName: "builtin/node",
    BindVars: { Name: "n" },
  },
};

/** The body once for each of its objects, with an unknown field in that one. */
function misspelt(body: object): string[] {
  const text = JSON.stringify(body);
  return [...text.matchAll(/\{/g)].map(
    ({ index }) => `${text.slice(0, index)}{"Typo":"x",${text.slice(index + 1)}`,
  );
}

async function aclFindings({ members }: RegistryCluster): Promise<string> {
  const endpoint = `https://${members.node(1).apiAddress}`;
  const { out } = await runCommand([
    "doctor",
    "--endpoint",
    endpoint,
    "--secret-file",
    members.secretFile,
  ]);
  return out.match(/^\w+ +acls .*/gm)?.join("\n") ?? out;
}

test("a request with a mistake changes no ACL, and a record can be sent back as it was read", async () => {
  await using secured = await startSecured();
  const { as, cluster, root, tokenWith } = secured;
  const api = as(root);
  for (const [kind, body] of Object.entries(BODIES)) {
    for (const text of misspelt(body))
      await api.refuses(400, /unknown field "Typo"/, `PUT acl/${kind}`, text);
    await api.refuses(400, /Namespace must be empty/, `PUT acl/${kind}`, {
      ...body,
      Namespace: "team",
    });
    const { AccessorID, ID, Name } = await api.ok<Shown>(`PUT acl/${kind}`, body);
    const path = `acl/${kind}/${AccessorID ?? ID ?? Name}`;
    await api.ok(`PUT ${path}`, { ...(await api.ok<Shown>(path)), Namespace: "default" });
    await api.refuses(400, /the body must be an object/, `PUT ${path}`, "");
  }
  const { accessor, secret } = await tokenWith("admin", 'acl = "write"');
  for (const line of ["PUT acl/bootstrap", "POST acl/login", `PUT acl/token/${accessor}/clone`])
    await api.refuses(400, /unknown field "Typo"/, line, { Typo: 1 });
  await api.refuses(400, /lower case/, "PUT acl/policy", { Name: "q", Datacenters: ["DC1"] });
  await api.refuses(400, /not blank/, "PUT acl/binding-rule", {
    ...BODIES["binding-rule"],
    Selector: " ",
  });
  await api.refuses(400, /UUID/, `DELETE acl/token/${accessor.slice(0, 8)}`);
  await api.refuses(400, /UUID/, "DELETE acl/policy/admin");
  await api.refuses(404, /^Cannot find token to delete$/, `DELETE acl/token/${secret}`);
  await api.refuses(404, /^Cannot find auth method to delete$/, "DELETE acl/auth-method/n");
  await as(secret).refuses(400, /can't delete itself/, `DELETE acl/token/${accessor}`);
  await as(secret).ok("acl/policy/name/builtin%252Fglobal-read-only");
  await as().refuses(403, /^Permission denied/, "acl/mistakes");
  assert.match(await aclFindings(cluster), /^ok +acls .*$/);
});

test("after a restore into another datacenter, only the policies and identities of that one count", async () => {
  await using folder = await temporaryFolder();
  await using secured = await startSecured();
  const api = secured.as(secured.root);
  const policies = [
    { Name: "all", Rules: 'key_prefix "app/" { policy = "write" }' },
    { Name: "old", Rules: 'key "old" { policy = "write" }', Datacenters: ["dc1"] },
    { Name: "new", Rules: 'key "app/secret" { policy = "deny" }', Datacenters: ["prod"] },
  ];
  for (const policy of policies) await api.ok("PUT acl/policy", policy);
  const { SecretID } = await api.ok<Shown>("PUT acl/token", {
    Policies: policies.map(({ Name }) => ({ Name })),
    ServiceIdentities: [{ ServiceName: "web", Datacenters: ["dc1"] }],
  });
  const statuses = ({ members }: RegistryCluster) => {
    const client = secured.as(SecretID, members.node(1));
    const paths = ["kv/app/a", "kv/old", "kv/app/secret", "agent/service/register"];
    return Promise.all(
      paths.map(async (path) => (await client.ask(`PUT ${path}`, { Name: "web" })).status),
    );
  };
  assert.deepEqual(await statuses(secured.cluster), [200, 200, 200, 200]);
  const [backup, restored] = [join(folder.path, "backup"), join(folder.path, "restored")];
  await secured.cluster.caucus("backup", backup);
  assert.equal((await runCommand(["restore", backup, "--data-dir", restored])).code, 0);
  await using again = await RegistryCluster.start({
    secret: createSecret(),
    dataDirectories: [restored],
    formedBy: () => [],
    flags: ["--datacenter", "prod"],
  });
  assert.deepEqual(await statuses(again), [200, 403, 403, 403]);
  assert.match(again.members.node(1).output, /changed the rights of 3 /);
});

test("one of several members with another datacenter changes no right, and the doctor reports it", async () => {
  await using cluster = await RegistryCluster.start({ secret: createSecret(), size: 2 });
  const api = new ConsulApi(cluster.members.node(1), {
    "x-consul-token": await cluster.token("admins", "auth:manage"),
  });
  await eventually("ACLs work", () =>
    api.ok("PUT acl/policy", { Name: "p", Rules: 'acl = "read"', Datacenters: ["dc1"] }),
  );
  const second = cluster.members.node(2);
  await second.kill("SIGTERM");
  second.flags = [...second.flags, "--datacenter", "prod"];
  await second.start();
  await cluster.members.ready();
  assert.match(
    await aclFindings(cluster),
    /^warning +acls +the policy p: .* in the datacenter prod$/,
  );
});
