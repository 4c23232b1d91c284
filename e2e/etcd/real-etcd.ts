/** The certificates of a real etcd, the members that take its place as the import says, and its return. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { type CaucusProcess, startCaucus, startProgram } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { freeAddress } from "./moving.ts";

/**
 * Writes NAME.crt and NAME.key for `ca`, `server` and each client, which has a subject and perhaps a further
 * extension. Returns the flags with which etcd demands them, as under kubeadm.
 */
export async function makeCertificates(
  folder: string,
  clients: Readonly<Record<string, readonly [subject: string, extension?: string]>>,
): Promise<readonly string[]> {
  const at = (name: string): string => join(folder, name);
  const issue = (name: string, subject: string, ...more: readonly string[]): Promise<unknown> =>
    promisify(execFile)("openssl", [
      ...["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-utf8", "-subj", subject],
      ...["-keyout", at(`${name}.key`), "-out", at(`${name}.crt`), ...more],
    ]);
  await issue("ca", "/CN=etcd-ca");
  const signed = [
    "-CA",
    at("ca.crt"),
    "-CAkey",
    at("ca.key"),
    "-addext",
    "basicConstraints=CA:FALSE",
  ];
  await issue(
    "server",
    "/CN=control-plane",
    ...signed,
    "-addext",
    "subjectAltName=DNS:localhost,IP:127.0.0.1",
  );
  for (const [name, [subject, extension = "extendedKeyUsage=clientAuth"]] of Object.entries(
    clients,
  ))
    await issue(name, subject, ...signed, "-addext", extension);
  return [
    ...["--cert-file", at("server.crt"), "--key-file", at("server.key")],
    ...["--client-cert-auth", "--trusted-ca-file", at("ca.crt")],
  ];
}

/** The flags of a program for the certificates of {@link makeCertificates}, by its names for the three. */
export function certificateFlags(folder: string, client: string, names: string): string[] {
  const files = ["ca.crt", `${client}.crt`, `${client}.key`];
  return names.split(" ").map((name, at) => `--${name}=${join(folder, files[at] ?? "")}`);
}

export interface Member extends CaucusProcess {
  readonly listen: string;
}

/** Runs a command that the import has printed, with its placeholders filled in. With `joining`, it is the second. */
export async function startAsPrinted(
  printed: string,
  folder: string,
  etcd: string,
  joining?: { readonly first: Member; readonly id: number },
): Promise<Member> {
  const line = printed.match(/(?<=^ {2}caucus )node .*/gm)?.[joining ? 1 : 0];
  assert.ok(line, printed);
  if (joining === undefined)
    writeFileSync(join(folder, "secret"), createSecret().reveal(), { mode: 0o600 });
  const listen = await freeAddress();
  const values: Record<string, string | undefined> = {
    "--listen": listen,
    "--etcd-addr": etcd,
    "--join": joining?.first.listen,
    N: `${joining?.id}`,
    EMPTY: join(folder, `member-${joining?.id}`),
    SECRET: join(folder, "secret"),
    "SERVER.crt": join(folder, "server.crt"),
    "SERVER.key": join(folder, "server.key"),
    "CLIENT-CA.crt": join(folder, "ca.crt"),
  };
  // An address is known by its flag, and any other placeholder by its name.
  const argv = line
    .split(" ")
    .map((word, at, words) => (/^(HOST:PORT|…)$/.test(word) ? values[words[at - 1] ?? ""] : word))
    .map((word = "") => (word.startsWith("--") ? word : (values[word] ?? word)));
  return Object.assign(startCaucus(argv), { listen });
}

/**
 * Runs the two commands that an export has printed, for one member at `clientUrl`. It may not serve yet.
 * `given` has other values for their placeholders.
 */
export async function restoreAsPrinted(
  printed: string,
  folder: string,
  clientUrl: string,
  given: Readonly<Record<string, string>> = {},
): Promise<CaucusProcess> {
  const { NAME: name = "back", "PEER-URL": peerUrl = `http://${await freeAddress()}` } = given;
  const listening = (url: string): string => url.replace("localhost", "127.0.0.1");
  const values: Record<string, string> = {
    NAME: name,
    EMPTY: join(folder, `restored-${name}`),
    "NAME=PEER-URL": `${name}=${peerUrl}`,
    "PEER-URL": peerUrl,
    "PEER-LISTEN-URL": listening(peerUrl),
    "CLIENT-URL": clientUrl,
    "CLIENT-LISTEN-URL": listening(clientUrl),
    "SERVER.crt": join(folder, "server.crt"),
    "SERVER.key": join(folder, "server.key"),
    "CLIENT-CA.crt": join(folder, "ca.crt"),
    ...given,
  };
  const argumentsOf = (program: string): string[] =>
    (new RegExp(`^ {2}${program} (.*)`, "m").exec(printed)?.[1] ?? assert.fail(printed))
      .split(" ")
      .map((word) => values[word] ?? word);
  await promisify(execFile)("etcdctl", argumentsOf("etcdutl"));
  return startProgram("etcd", argumentsOf("etcd"));
}
