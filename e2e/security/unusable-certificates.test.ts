/** A certificate that can't work must be named as the cause, in the log and by the doctor. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { eventually, needs } from "@caucus/base/testing";
import { RegistryCluster, runCommand, scratchFolder } from "@caucus/cli/testing";
import { checkCertifiedKey, createSecret } from "@caucus/security";
import { certificateFor } from "@caucus/security/testing";

/** Node.js takes no key below 2,048 bits. */
const SMALL_BITS = 1_024;

async function doctorOf({ members }: RegistryCluster): Promise<string> {
  const at = ["--endpoint", members.node(1).apiAddress, "--secret-file", members.secretFile];
  return (await runCommand(["doctor", ...at])).out;
}

test("T42: a server certificate that its clients would refuse is named, until it is replaced", async (t) => {
  const [secret, company, pem] = [createSecret(), createSecret(), join(scratchFolder(t), "pem")];
  const issue = async (name: string, usage: "serverAuth" | "clientAuth") => {
    const { cert, key } = await certificateFor(company, name, { usages: [usage] });
    writeFileSync(pem, cert + key, { mode: 0o600 });
  };
  await using cluster = await RegistryCluster.start({ secret });
  const node = cluster.members.node(1);
  await node.kill("SIGTERM");
  await issue("192.0.2.1", "serverAuth");
  const files = [`--tls-cert-file=${pem}`, `--tls-key-file=${pem}`];
  node.flags = [...node.flags, ...files, "--http-hosts=store.example"];
  await node.start();
  const isNamed = (why: RegExp) =>
    eventually(why.source, async () => {
      const found = await doctorOf(cluster);
      assert.match(found, new RegExp(`warning +certificates .*--tls-cert-file ${why.source}`));
      assert.doesNotMatch(found, /ok +certificates/);
      assert.match(node.output, why);
    });
  await isNamed(/is not valid for 127.0.0.1, .*192.0.2.1/);
  await issue("127.0.0.1", "clientAuth");
  await isNamed(/is not made for servers/);
  await issue("store.example", "serverAuth");
  await eventually("it is good", async () => {
    assert.match(await doctorOf(cluster), /^(?!.*--tls-cert-file).*ok +certificates/s);
  });
});

test(
  "T42: a weak certificate is refused for its weakness, not for its CA",
  needs("openssl"),
  async (t) => {
    const folder = scratchFolder(t);
    const openssl = (line: string) =>
      execFileSync("openssl", line.split(" "), { cwd: folder, stdio: "ignore" });
    const read = (name: string) => readFileSync(join(folder, name), "utf8");
    const issue = (name: string, bits: number, how: string, extension: string) => {
      writeFileSync(join(folder, "extension"), extension);
      openssl(`req -new -newkey rsa:${bits} -nodes -subj /CN=${name} -keyout ${name}.key -out csr`);
      openssl(`x509 -req -days 90 -in csr -out ${name}.pem -extfile extension ${how}`);
      return { cert: read(`${name}.pem`), key: read(`${name}.key`) };
    };
    const by = (ca: string, digest = "sha256") =>
      `-${digest} -CA ${ca}.pem -CAkey ${ca}.key -CAcreateserial`;
    const [CA, LEAF] = ["basicConstraints=CA:TRUE", "basicConstraints=CA:FALSE"];
    const authorities = [
      issue("good", 2_048, "-sha256 -signkey good.key", CA),
      issue("weak", SMALL_BITS, "-sha256 -signkey weak.key", CA),
    ];
    writeFileSync(join(folder, "ca"), authorities.map(({ cert }) => cert).join(""));
    const flags = [`--client-ca-file=${join(folder, "ca")}`];
    await using cluster = await RegistryCluster.start({ secret: createSecret(), flags });
    const node = cluster.members.node(1);
    const small = issue("small", SMALL_BITS, by("good"), LEAF);
    for (const [client, why] of [
      [small, `has a key of ${SMALL_BITS} bits`],
      [issue("below", 2_048, by("weak"), LEAF), `has a CA with a key of ${SMALL_BITS} bits`],
      [issue("old", 2_048, by("good", "sha1"), LEAF), "has a signature with SHA-1"],
      [issue("odd", 2_048, by("good"), "1.2.3.4=critical,ASN1:NULL"), "breaks a rule of TLS"],
    ] as const) {
      const options = { ...client, ca: node.tls?.ca, ciphers: "DEFAULT@SECLEVEL=0", agent: false };
      const asked = get(`https://${node.apiAddress}/api/kv/a`, options);
      const [answer] = (await once(asked, "response")) as [IncomingMessage];
      assert.match(await text(answer), new RegExp(why));
      assert.match(await doctorOf(cluster), new RegExp(`warning +clients .*${why}`));
      await eventually("it is logged", async () => node.output.includes(why));
    }
    assert.throws(() => checkCertifiedKey(small, Date.now()), /has a key of \d+ bits/);
  },
);
