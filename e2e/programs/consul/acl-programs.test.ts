import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { runCommand } from "@caucus/cli/testing";
import { ConsulApi } from "../../consul/consul-api.ts";
import { call, type Stage, withPrograms } from "../stage.ts";
import { initialize, startVault } from "../vault.ts";
import { startConsul, startWithAcls } from "./consul-stage.ts";

function consulCommand(stage: Stage, address: string) {
  return async (token: string, line: string, ...more: string[]) => {
    const running = stage.start("consul", [...line.split(" "), ...more], {
      CONSUL_HTTP_ADDR: address,
      CONSUL_HTTP_TOKEN: token,
    });
    return `${(await running.ended).code} ${running.printed()}`;
  };
}

test(
  "consul acl provisions policies, roles and tokens",
  withPrograms(["consul"], async (stage) => {
    const { address, root } = await startWithAcls(stage);
    const consul = consulCommand(stage, address);
    const admin = async (line: string, ...more: string[]) => {
      const printed = await consul(root, `acl ${line}`, ...more);
      assert.match(printed, /^0 /);
      return printed;
    };
    const rules = await stage.write("web.hcl", 'key_prefix "config/web/" { policy = "write" }');
    await admin(`policy create -name web -rules @${rules}`);
    await admin("policy create -name nodes -rules", 'node_prefix "" { policy = "read" }');
    await admin("role create -name webs -policy-name web -service-identity web");
    const created = await admin("token create -role-name webs -description first -expires-ttl 1h");
    const [accessor = "", secret = ""] = ["AccessorID", "SecretID"].map(
      (field) => new RegExp(`${field}: +(\\S+)`).exec(created)?.[1],
    );
    assert.match(await consul(secret, "kv put config/web/a 1"), /^0 Success/);
    assert.match(await consul(root, "kv put config/webs 2"), /^0 Success/);
    assert.deepEqual(
      JSON.parse((await consul(secret, "kv export config/web")).slice(2)).map(
        ({ key }: { key: string }) => key,
      ),
      ["config/web/a"],
    );
    assert.match(await consul(secret, "kv put other 1"), /^1 .*403.*Permission denied/);
    assert.match(await consul(secret, "services register -name=web"), /^0 /);
    assert.match(await consul(secret, "acl token read -self"), /^0 .*first.*webs/s);
    assert.match(await consul(secret, "acl policy list"), /^1 .*Permission denied/);

    assert.match(
      await admin(
        `token update -id ${accessor.slice(0, 8)} -merge-roles -policy-name nodes -description second`,
      ),
      /second.*nodes.*webs/s,
    );
    assert.match(await admin(`token clone -id ${accessor}`), /SecretID: +[\da-f-]{36}/);
    await admin("token update -id anonymous -policy-name nodes");
    await eventually("anybody sees the nodes", async () =>
      assert.match(await consul("", "catalog nodes"), /edge/),
    );
    assert.match(
      await admin("policy update -name web -rules", 'key_prefix "config/web/" { policy = "read" }'),
      /"read"/,
    );
    assert.match(await consul(secret, "kv put config/web/a 2"), /^1 /);
    assert.match(await admin("policy read -name global-management"), /acl = "write"/);
    assert.match(await admin("token list"), /Anonymous Token/);
    assert.match(await admin("role list"), /webs.*web \(Datacenters: all\)/s);
    await admin("role delete -name webs");
    assert.match(await consul(secret, "kv get config/web/a"), /^1 /);
    await admin(`token delete -id ${accessor}`);
    assert.match(await consul(secret, "kv put config/web/a 3"), /ACL not found/);
    assert.match(await consul(root, "acl bootstrap"), /^1 .*no longer allowed/);
  }),
);

test(
  "Vault's Consul secrets issue and revoke a token",
  withPrograms(["vault"], async (stage) => {
    const { address, as, root } = await startWithAcls(stage);
    await as(root).ok("PUT acl/policy", { Name: "app", Rules: 'key "app" { policy = "write" }' });
    await as(root).ok("PUT acl/role", { Name: "apps", Policies: [{ Name: "app" }] });
    const { api } = await startVault(stage, { inmem: {} });
    const { asRoot } = await initialize(api);
    await call(`POST ${api}/sys/mounts/consul`, { type: "consul" }, asRoot);
    await call(`POST ${api}/consul/config/access`, { address, token: root }, asRoot);
    const role = { consul_roles: "apps", service_identities: "web", node_identities: "edge:dc1" };
    await call(`POST ${api}/consul/roles/app`, role, asRoot);
    const { data, lease_id } = await call<{ data: { token: string }; lease_id: string }>(
      `GET ${api}/consul/creds/app`,
      undefined,
      asRoot,
    );
    const issued = new ConsulApi({ apiAddress: address }, { "x-consul-token": data.token });
    await issued.ok("PUT kv/app", "x");
    await issued.register({ Name: "web" });
    await issued.ok("PUT agent/maintenance?enable=false");
    await issued.refuses(403, /^Permission denied/, "PUT kv/other", "x");
    await call(`PUT ${api}/sys/leases/revoke`, { lease_id, sync: true }, asRoot);
    await issued.refuses(403, /^ACL not found/, "kv/app");
  }),
);

test(
  "H250: consul snapshot save makes a backup that Caucus restores, and that Consul refuses unharmed",
  withPrograms(["consul"], async (stage) => {
    const [{ address, root }, real] = await Promise.all([startWithAcls(stage), startConsul(stage)]);
    const consul = consulCommand(stage, address);
    const file = `${stage.folder}/saved.snap`;
    const put = (path: string, body: object) =>
      call<{ SecretID: string }>(`PUT ${address}/v1/${path}`, body, { "x-consul-token": root });
    const tokenThatMay = async (Name: string): Promise<string> => {
      await put("acl/policy", { Name, Rules: `acl = "${Name}"\noperator = "write"` });
      return (await put("acl/token", { Policies: [{ Name }] })).SecretID;
    };
    await put("kv/a", {});
    for (const token of ["", await tokenThatMay("read")])
      assert.match(await consul(token, "snapshot save", file), /^1 .*403.*Permission denied/);
    const job = await tokenThatMay("write");
    for (const line of ["snapshot save -stale", "snapshot save"])
      assert.match(await consul(job, line, file), /^0 Saved and verified snapshot to index [1-9]/);
    const restored = await runCommand(["restore", file, "--data-dir", `${stage.folder}/new`]);
    assert.match(restored.out, /keys +1\n/, restored.err);
    assert.match(await consul(job, "snapshot restore", file), /^1 .*501.*caucus restore/);

    const ofReal = consulCommand(stage, real.address);
    assert.match(await ofReal("", "snapshot restore", file), /^1 .*size didn't match/);
    assert.match(await ofReal("", "snapshot save", file), /^0 /);
    assert.match((await runCommand(["backup", "verify", file])).err, /--from-consul/);
  }),
);
