import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { ChildNode } from "./child-node.ts";
import type { WaitOptions } from "./waiting.ts";

const TOKEN_TTL_MS: number = 7 * 86_400_000;

/** What other clients and nodes need to reach a secured cluster. The files go with the cluster. */
export interface ClusterCredentials {
  /** The certificate authority, as PEM and as a file. */
  readonly ca: string;
  readonly caFile: string;
  /** An admin's token for seven days: Consul's token, and etcd's password with any name. */
  readonly token: string;
  /** For `startNode`. */
  readonly secretFile: string;
}

export async function createSecretFiles(
  folder: string,
): Promise<Omit<ClusterCredentials, "token">> {
  const { authorityBundle, createSecret, parseSecretRing } = await import("@caucus/security");
  const [secretFile, caFile] = [join(folder, "secret"), join(folder, "ca.pem")];
  const secret = createSecret().reveal();
  const ca = await authorityBundle(parseSecretRing(secret, secretFile));
  await writeFile(secretFile, secret, { mode: 0o600 });
  await writeFile(caFile, ca);
  return { ca, caFile, secretFile };
}

export async function createAdminToken(
  nodes: readonly [ChildNode, ...ChildNode[]],
  { signal }: WaitOptions,
): Promise<string> {
  const wanted = { name: "test", roles: ["admin"], ttlMs: TOKEN_TTL_MS };
  const { token } = await nodes[0].client.auth.createToken(wanted, { signal });
  // After a linearizable read, each member knows the token.
  await Promise.all(nodes.map(({ client }) => client.get("caucus-ready", { signal })));
  return token;
}
