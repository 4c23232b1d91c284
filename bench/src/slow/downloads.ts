/** One list in each API, as a stream that its caller reads at its own pace. */
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import type { Readable } from "node:stream";
import { message } from "../etcd-client/etcd-calls.ts";

export interface Ports {
  readonly member: number;
  readonly etcd: number;
  readonly agent: number;
}

/** Each list has a connection of its own. The stream fails unless the response is complete. */
export type OpenList = (ports: Ports, prefix: string, localAddress: string) => Promise<Readable>;

const overHttp =
  (to: "member" | "agent", pathOf: (prefix: string) => string): OpenList =>
  async (ports, prefix, localAddress) => {
    const headers = { accept: "application/x-ndjson" };
    const options = { host: "127.0.0.1", port: ports[to], localAddress, headers, agent: false };
    const request = get({ ...options, path: pathOf(prefix) });
    const [response] = (await once(request, "response")) as [IncomingMessage];
    if (response.statusCode !== 200) throw new Error(`a list got status ${response.statusCode}`);
    return response;
  };

const overGrpc: OpenList = async ({ etcd: port }, prefix, localAddress) => {
  const session = connectHttp2(`http://127.0.0.1:${port}`, {
    createConnection: () => connect({ host: "127.0.0.1", port, localAddress, noDelay: true }),
    // Go's client raises its windows too. With the default, a fast client would wait for them.
    settings: { initialWindowSize: 1_024 * 1_024 },
  });
  await once(session, "connect");
  session.setLocalWindowSize(1_024 * 1_024);
  const path = "/etcdserverpb.KV/Range";
  const stream = session.request({
    ":method": "POST",
    ":path": path,
    "content-type": "application/grpc",
  });
  const request = message(prefix, `${prefix}~`);
  const head = Buffer.alloc(5);
  head.writeUInt32BE(request.length, 1);
  stream.on("close", () => session.close()).end(Buffer.concat([head, request]));
  await once(stream, "response");
  return stream;
};

const own = (prefix: string): string => `/api/kv?prefix=${prefix}`;
const consul = (prefix: string): string => `/v1/kv/${prefix}?recurse`;

export const WAYS: Readonly<Record<string, OpenList>> = {
  own: overHttp("member", own),
  etcd: overGrpc,
  consul: overHttp("member", consul),
  "agent-own": overHttp("agent", own),
  "agent-consul": overHttp("agent", consul),
};

/** Resolves with the number of bytes. */
export async function drain(stream: Readable): Promise<number> {
  let bytes = 0;
  for await (const chunk of stream) bytes += chunk.length;
  return bytes;
}

const STEP_MS = 100;

/** Reads a stream at a fixed rate, until `finish` reads the rest at once. */
export class SlowDownload {
  bytes = 0;
  readonly #stream: Promise<Readable>;
  #timer: NodeJS.Timeout | undefined;
  #isFinishing = false;

  constructor(stream: Promise<Readable>, bytesPerSecond: number) {
    this.#stream = stream;
    const pace = (opened: Readable): void => {
      // `finish` reports it.
      opened.on("error", () => {});
      if (this.#isFinishing) return;
      this.#timer = setInterval(() => {
        this.bytes += opened.read((bytesPerSecond * STEP_MS) / 1_000)?.length ?? 0;
      }, STEP_MS);
    };
    stream.then(pace, () => {});
  }

  stop(): void {
    this.#isFinishing = true;
    clearInterval(this.#timer);
  }

  async finish(): Promise<number> {
    this.stop();
    return this.bytes + (await drain(await this.#stream));
  }
}
