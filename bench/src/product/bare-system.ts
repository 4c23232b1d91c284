import { fork } from "node:child_process";
import { once } from "node:events";
import { authorityBundle, createSecret } from "@caucus/security";
import { certificateFor } from "@caucus/security/testing";
import { CAUCUS_REQUESTS } from "./caucus-system.ts";
import type { System } from "./system.ts";

/** Three processes that answer like Caucus, but store nothing and never talk to each other. */
export async function startBare(name: string, hasTls: boolean): Promise<System> {
  const secret = createSecret();
  const https = hasTls ? await certificateFor(secret, "127.0.0.1") : null;
  const ca = hasTls ? await authorityBundle([secret]) : undefined;
  const children = [1, 2, 3].map(() => fork(new URL("./bare-server.js", import.meta.url)));
  const nodes = children.map(async (child) => {
    child.send({ https });
    const [port] = await once(child, "message");
    return { host: "127.0.0.1", port, ca, pid: child.pid ?? 0 };
  });
  const stop = async (): Promise<void> => {
    for (const child of children) child.disconnect();
  };
  return { name, nodes: await Promise.all(nodes), requests: CAUCUS_REQUESTS, startMs: 0, stop };
}
