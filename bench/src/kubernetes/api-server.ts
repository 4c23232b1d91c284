/** A real kube-apiserver on loopback, without nodes or controllers. */
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type CaucusProcess, startProgram } from "@caucus/cli/testing";

const TOKEN: string = randomUUID();
const POLL_MS = 50;
const TIMEOUT_MS = 120_000;

export class ApiServer implements AsyncDisposable {
  readonly #process: CaucusProcess;
  readonly #port: number;
  readonly #beganMs: number;

  /** Its certificate is made in `folder` by the first start, and is used again by later ones. */
  constructor(program: string, folder: string, port: number, etcdPorts: readonly number[]) {
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const [key, tokens] = [join(folder, "key"), join(folder, "tokens")];
    writeFileSync(key, privateKey.export({ type: "sec1", format: "pem" }));
    writeFileSync(tokens, `${TOKEN},bench,1,system:masters`);
    this.#port = port;
    this.#beganMs = performance.now();
    this.#process = startProgram(program, [
      ...[
        `--etcd-servers=${etcdPorts.map((each) => `http://127.0.0.1:${each}`).join()}`,
        `--secure-port=${port}`,
      ],
      ...["--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", `--cert-dir=${folder}`],
      ...["--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/24"],
      ...["--authorization-mode=RBAC", `--token-auth-file=${tokens}`],
      ...["--service-account-issuer=bench", `--service-account-key-file=${key}`],
      `--service-account-signing-key-file=${key}`,
    ]);
  }

  /** Repeats a request until it succeeds. Gives the answer in protobuf, and the ms since the start. */
  async until(method: string, path: string, json?: object): Promise<{ body: Buffer; ms: number }> {
    for (;;) {
      const body = await this.send(method, path, json).catch(String);
      const ms = performance.now() - this.#beganMs;
      if (typeof body !== "string") return { body, ms };
      if (ms > TIMEOUT_MS || this.#process.end !== undefined)
        throw new Error(`${method} ${path}: ${body}\n${this.#process.printed().slice(-4_000)}`);
      await sleep(POLL_MS);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process[Symbol.asyncDispose]();
  }

  /** Throws unless the request succeeds. */
  async send(method: string, path: string, json?: object): Promise<Buffer> {
    const headers = {
      authorization: `Bearer ${TOKEN}`,
      accept: "application/vnd.kubernetes.protobuf",
      "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json",
    };
    const sent = request(`https://127.0.0.1:${this.#port}${path}`, {
      method,
      headers,
      rejectUnauthorized: false,
    }).end(JSON.stringify(json));
    const [answer] = (await once(sent, "response")) as [IncomingMessage];
    const body = Buffer.concat(await answer.toArray());
    if ((answer.statusCode ?? 0) >= 300) throw new Error(`${answer.statusCode} ${body}`);
    return body;
  }
}
