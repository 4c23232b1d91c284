import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ProcessCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";
import { paste, recipesOf } from "../testing/recipes.ts";
import { withPrograms } from "./stage.ts";

test(
  "a node accepts the client certificate that the manual's commands issue",
  withPrograms(["bash", "openssl"], async (stage) => {
    const commands = recipesOf("reference/certificates.md", "Issuing a client certificate").slice(
      0,
      2,
    );
    // LibreSSL's default configuration adds no extensions, unlike that of OpenSSL.
    const bare = await stage.write("openssl.cnf", "[req]\ndistinguished_name = name\n[name]\n");
    const issue = (block?: string) => paste(block, stage.folder, { OPENSSL_CONF: bare });
    for (const block of commands) await issue(block);
    await assert.rejects(issue(commands[0]), "a second paste would replace the CA");
    const flags = ["--client-ca-file", join(stage.folder, "clients.pem")];
    const cluster = await ProcessCluster.start({ size: 1, secret: createSecret(), flags });
    stage.defer(() => cluster.stop());
    const { apiAddress, tls } = cluster.node(1);
    const read = (name: string): string => readFileSync(join(stage.folder, name), "utf8");
    const { text } = await requestHttps(`https://${apiAddress}/api/auth/whoami`, {
      ...tls,
      cert: read("app.pem"),
      key: read("app.key"),
    });
    assert.match(text, /"cert:app"/);
  }),
);
