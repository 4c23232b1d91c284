import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ProcessCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { requestHttps } from "@caucus/security/testing";
import { run } from "../testing/programs.ts";
import { withPrograms } from "./stage.ts";

const PAGE = readFileSync(
  new URL("../../../docs/reference/certificates.md", import.meta.url),
  "utf8",
);

test(
  "a node accepts the client certificate that the manual's commands issue",
  withPrograms(["bash", "openssl"], async (stage) => {
    const commands = PAGE.replaceAll("\\\n", "").match(/^openssl .*/gm) ?? [];
    // LibreSSL's default configuration adds no extensions, unlike that of OpenSSL.
    const bare = await stage.write("openssl.cnf", "[req]\ndistinguished_name = name\n[name]\n");
    await run(
      "bash",
      "-ec",
      ['cd "$0"; export OPENSSL_CONF=$1', ...commands].join("\n"),
      stage.folder,
      bare,
    );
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
