/** What `caucus demo --secure` adds: a secret, and the files with which its user gets in. */
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectory, readSmallFile } from "@caucus/cli-base/internal";
import type { Client } from "@caucus/client";

const TOKEN_TTL_MS = 7 * 86_400_000;
const PRIVATE = { mode: 0o600 } as const;

export interface DemoFiles {
  readonly secretFile: string;
  readonly caFile: string;
  readonly tokenFile: string;
  /** For `curl -H @FILE`, which keeps the token out of the list of processes. */
  readonly headerFile: string;
}

/** Keeps the secret of an earlier demo in this directory. */
export async function prepareSecret(dataDir: string): Promise<DemoFiles> {
  const { authorityBundle, createSecret, parseSecretRing } = await import("@caucus/security");
  const secretFile = join(dataDir, "secret");
  const caFile = join(dataDir, "ca.pem");
  makeDirectory(dataDir);
  if (!existsSync(secretFile)) await writeFile(secretFile, `${createSecret().reveal()}\n`, PRIVATE);
  const ring = parseSecretRing(await readSmallFile(secretFile), secretFile);
  await writeFile(caFile, await authorityBundle(ring));
  return {
    secretFile,
    caFile,
    tokenFile: join(dataDir, "token"),
    headerFile: join(dataDir, "header"),
  };
}

export async function prepareToken(root: Client, files: DemoFiles): Promise<void> {
  const { token } = await root.auth.createToken({
    name: "demo",
    roles: ["admin"],
    ttlMs: TOKEN_TTL_MS,
  });
  await writeFile(files.tokenFile, `${token}\n`, PRIVATE);
  await writeFile(files.headerFile, `Authorization: Bearer ${token}\n`, PRIVATE);
}
