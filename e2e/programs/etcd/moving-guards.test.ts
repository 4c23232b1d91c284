import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, startEtcd } from "@caucus/base/testing";
import { requestHttps } from "@caucus/security/testing";
import { freeAddress, importFrom } from "../../etcd/moving.ts";
import { certificateFlags, makeCertificates, startAsPrinted } from "../../etcd/real-etcd.ts";
import { type Stage, withPrograms } from "../stage.ts";

const PROGRAMS = ["etcd", "etcdctl", "openssl"] as const;
const NAMED = "subjectAltName=DNS:app.test";

async function run(stage: Stage, program: string, line: string): Promise<string> {
  const running = stage.start(program, line.split(" "));
  await running.ended;
  return running.printed();
}

/** Adds a client to the list `crl`, which is in DER, and long past its next update. */
async function revoke(stage: Stage, client: string): Promise<void> {
  const at = stage.folder;
  const config = await stage.write(
    "ca.cnf",
    `[ca]\ndefault_ca=own\n[own]\ndatabase=${at}/index\ndefault_md=sha256\n`,
  );
  const ca = `ca -config ${config} -cert ${at}/ca.crt -keyfile ${at}/ca.key`;
  await run(stage, "openssl", `${ca} -revoke ${at}/${client}.crt`);
  await run(
    stage,
    "openssl",
    `${ca} -gencrl -crl_lastupdate 20200101000000Z -crl_nextupdate 20200102000000Z -out ${at}/crl.pem`,
  );
  assert.equal(
    await run(stage, "openssl", `crl -in ${at}/crl.pem -outform DER -out ${at}/crl`),
    "",
  );
}

test(
  "N182: the copy of an etcd with two CAs, a revocation list and an allowed name refuses the same clients",
  withPrograms(PROGRAMS, async (stage) => {
    const at = stage.folder;
    const guard = await makeCertificates(at, {
      app: ["/CN=app", NAMED],
      thief: ["/CN=thief", NAMED],
      other: ["/CN=app.test"],
    });
    mkdirSync(`${at}/company`);
    await makeCertificates(`${at}/company`, { app: ["/CN=app", NAMED] });
    for (const name of ["server.crt", "server.key"])
      copyFileSync(`${at}/company/${name}`, join(at, name));
    await stage.write("index", "");
    await revoke(stage, "thief");
    await using etcd = await startEtcd(at, "https", [
      ...guard,
      `--client-crl-file=${at}/crl`,
      "--client-cert-allowed-hostname",
      "app.test",
    ]);
    const as = (client: string): string =>
      `--endpoints=https://${etcd.address} --cacert=${at}/company/ca.crt${client && ` --cert=${at}/${client}.crt --key=${at}/${client}.key`}`;
    const writes = async (client: string) =>
      (await run(stage, "etcdctl", `${as(client)} --command-timeout=2s put a b`)) === "OK\n";
    const servesOnlyApp = async (): Promise<void> => {
      await eventually("app is served", () => writes("app"));
      assert.deepEqual(
        await Promise.all(["thief", "other", "company/app", ""].map(writes)),
        Array(4).fill(false),
      );
    };
    await servesOnlyApp();
    const [, ...own] = certificateFlags(at, "app", "- etcd-cert-file etcd-key-file");
    const { out } = await importFrom(
      etcd.address,
      `--data-dir=${at}/data`,
      `--etcd-ca-file=${at}/company/ca.crt`,
      ...own,
    );
    assert.ok(out.includes(`--trusted-ca-file (${at}/ca.crt)`) && !out.includes("company"), out);
    await etcd[Symbol.asyncDispose]();
    await using _member = await startAsPrinted(
      out.replace("REVOKED.crl", `${at}/crl`).replace("NAMES", "app.test"),
      at,
      etcd.address,
    );
    await servesOnlyApp();
    await revoke(stage, "app");
    await eventually("the new list counts", async () =>
      /"app" is revoked/.test(await run(stage, "etcdctl", `${as("app")} get a`)),
    );
  }),
);

test(
  "N182: the copy of an etcd with TLS alone serves anybody its keys, on the etcd port only",
  withPrograms(PROGRAMS, async (stage) => {
    const at = stage.folder;
    const [plain, secure] = [`http://${await freeAddress()}`, await freeAddress()];
    const urls = [
      `--listen-client-urls=${plain},https://${secure}`,
      `--advertise-client-urls=${plain}`,
    ];
    await using etcd = await startEtcd(at, "https", [
      ...(await makeCertificates(at, {})).slice(0, 4),
      ...urls,
    ]);
    const etcdctl = (line: string) =>
      run(stage, "etcdctl", `--endpoints=https://${secure} --cacert=${at}/ca.crt ${line}`);
    const [, lease] = (await etcdctl("lease grant 600")).split(" ");
    assert.match(
      (await importFrom(plain, "--dry-run")).out,
      /Not known: whether etcd demands certificates.*will need:.* --client-cert-auth/s,
    );
    const { out } = await importFrom(
      secure,
      `--data-dir=${at}/data`,
      `--etcd-ca-file=${at}/ca.crt`,
    );
    assert.doesNotMatch(out, /mixed/);
    assert.ok(out.includes(`Clients of ${plain} must change`), out);
    await etcd[Symbol.asyncDispose]();
    await using member = await startAsPrinted(out, at, secure);
    await eventually("it serves", async () =>
      assert.equal(await etcdctl(`put a b --lease=${lease}`), "OK\n"),
    );
    assert.match(await etcdctl("lock mine echo held"), /held/);
    assert.match(await etcdctl("endpoint health --cluster"), /is healthy/);
    assert.match(await etcdctl("user add eve:password"), /permission denied/);
    const ca = readFileSync(`${at}/ca.crt`);
    assert.equal((await requestHttps(`https://${secure}/metrics`, { ca })).status, 200);
    assert.equal((await requestHttps(`https://${member.listen}/api/kv/a`, { ca })).status, 401);
  }),
);
