import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { saveText } from "@caucus/base/private-files";
import { readSmallFile } from "@caucus/cli-base";
import type { Client } from "@caucus/client";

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

/** Keeps the secret of an earlier cluster in this folder. */
export async function createSecretFiles(
  folder: string,
): Promise<Omit<ClusterCredentials, "token">> {
  const { authorityBundle, createSecret, parseSecretRing } = await import("@caucus/security");
  const [secretFile, caFile] = [join(folder, "secret"), join(folder, "ca.pem")];
  if (!existsSync(secretFile)) await saveText(secretFile, `${createSecret().reveal()}\n`);
  const ca = await authorityBundle(parseSecretRing(await readSmallFile(secretFile), secretFile));
  await writeFile(caFile, ca);
  return { ca, caFile, secretFile };
}

export async function createAdminToken(
  clients: readonly Client[],
  name: string,
  signal?: AbortSignal,
): Promise<string> {
  const wanted = { name, roles: ["admin"], ttlMs: TOKEN_TTL_MS };
  const { token } = await (clients[0] as Client).auth.createToken(wanted, { signal });
  // After a linearizable read, each member knows the token.
  await Promise.all(clients.map((client) => client.get("caucus-ready", { signal })));
  return token;
}
