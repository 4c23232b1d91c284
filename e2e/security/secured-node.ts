/** One secured node in its own process, which accepts every kind of credential and audits everything. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type NodeProcess, ProcessCluster, type Ran, runCommand } from "@caucus/cli/testing";
import { type Client, createClient, nodeTransport, type TokenSource } from "@caucus/client";
import { authorityBundle, type ClusterSecret, createSecret } from "@caucus/security";
import { JwtIssuer } from "@caucus/security/testing";

export interface SecuredNode extends AsyncDisposable {
  readonly cluster: ProcessCluster;
  readonly node: NodeProcess;
  readonly endpoint: string;
  readonly secret: ClusterSecret;
  readonly ca: string;
  /** Stands in for the operator's CA for clients. */
  readonly clientAuthority: ClusterSecret;
  readonly issuer: JwtIssuer;
  readonly root: Client;
  /** The path of a file such as `ca`, `jwks` or `audit`. Writes it if there is content. */
  file(name: string, content?: string): string;
  client(token: TokenSource): Client;
  /** Runs a command, whose words are separated by spaces, with the node's address and CA. */
  run(line: string, environment?: Record<string, string>): Promise<Ran>;
  /** The same as root. It must succeed; resolves with what it prints. */
  asRoot(line: string): Promise<string>;
  /** The whole lines of the audit log. */
  audited(): readonly Record<string, unknown>[];
}

export async function startSecuredNode(...more: readonly string[]): Promise<SecuredNode> {
  const directory = mkdtempSync(join(tmpdir(), "caucus-secured-"));
  const file: SecuredNode["file"] = (name, content) => {
    if (content !== undefined) writeFileSync(join(directory, name), content);
    return join(directory, name);
  };
  const [secret, clientAuthority, issuer] = [createSecret(), createSecret(), new JwtIssuer()];
  const ca = await authorityBundle([secret]);
  const flags = [
    ...["--client-ca-file", file("client-ca", await authorityBundle([clientAuthority]))],
    ...["--jwt-keys-file", file("jwks", JwtIssuer.keySet(issuer)), "--jwt-reload-ms", "50"],
    ...["--jwt-issuer", issuer.issuer, "--jwt-audience", issuer.audience],
    ...["--audit-file", file("audit"), "--audit-level", "reads", "--audit-required"],
    ...["--log-level", "debug", ...more],
  ];
  const cluster = await ProcessCluster.start({ size: 1, ports: "shared", secret, flags });
  const node = cluster.node(1);
  const endpoint = `https://${node.apiAddress}`;
  const usual = {
    HOME: directory,
    CAUCUS_ENDPOINT: node.apiAddress,
    CAUCUS_CA_FILE: file("ca", ca),
  };
  const run: SecuredNode["run"] = (line, environment) =>
    runCommand(line.split(" "), { environment: { ...usual, ...environment } });
  return {
    ...{ cluster, node, endpoint, secret, ca, clientAuthority, issuer, file, run },
    root: createClient({ endpoints: [endpoint], transport: nodeTransport(node.tls) }),
    client: (token) =>
      createClient({ endpoints: [endpoint], transport: nodeTransport({ ca }), token }),
    async asRoot(line) {
      const { code, err, out } = await run(line, {
        CAUCUS_SECRET: secret.reveal(),
        CAUCUS_CA_FILE: "",
      });
      assert.equal(code, 0, out + err);
      return out.trim();
    },
    audited: () =>
      readFileSync(file("audit"), "utf8")
        .split("\n")
        .slice(0, -1)
        .map((line) => JSON.parse(line)),
    async [Symbol.asyncDispose]() {
      await cluster.stop();
      rmSync(directory, { recursive: true });
    },
  };
}
