import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { steadyTime } from "@caucus/base/testing";
import { clock } from "../src/requests/clock.ts";

export interface SeenRequest {
  readonly method: string;
  readonly url: URL;
  readonly body: unknown;
  /** The cluster that the request names. */
  readonly meantFor: string | undefined;
}

export interface FakeNode extends AsyncDisposable {
  readonly endpoint: string;
  readonly seen: readonly SeenRequest[];
}

export interface FakeAnswer {
  readonly status?: number;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

/** "hang" never responds; "cut" closes the connection once the request has arrived. */
export type FakeReply = FakeAnswer | "hang" | "cut";

/** Starts a node that responds with whatever `reply` returns. Time is steady while it runs. */
export async function startFakeNode(
  reply: (request: SeenRequest) => FakeReply | Promise<FakeReply>,
): Promise<FakeNode> {
  const seen: SeenRequest[] = [];
  const server = createServer((request, response) => {
    void answer(request, response, (one) => {
      seen.push(one);
      return reply(one);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  const time = steadyClientTime();
  return {
    endpoint: `http://127.0.0.1:${port}`,
    seen,
    async [Symbol.asyncDispose](): Promise<void> {
      using _time = time;
      const closed = new Promise((resolve) => server.close(resolve));
      server.closeAllConnections();
      await closed;
    },
  };
}

/** The client has taken the real clocks when it was loaded. */
function steadyClientTime(): Disposable {
  const [time, before] = [steadyTime(), { ...clock }];
  clock.monotonicMs = () => performance.now();
  clock.wallMs = () => Date.now();
  clock.after = (delayMs, run) => setTimeout(run, delayMs);
  return {
    [Symbol.dispose]() {
      Object.assign(clock, before);
      time[Symbol.dispose]();
    },
  };
}

async function answer(
  request: IncomingMessage,
  response: ServerResponse,
  reply: (request: SeenRequest) => FakeReply | Promise<FakeReply>,
): Promise<void> {
  let text = "";
  for await (const chunk of request.setEncoding("utf8")) text += chunk;
  const what = await reply({
    method: request.method ?? "",
    url: new URL(request.url ?? "/", "http://fake"),
    body: text === "" ? undefined : JSON.parse(text),
    meantFor: request.headers["caucus-cluster"]?.toString(),
  });
  if (what === "hang") return;
  if (what === "cut") {
    request.socket.destroy();
    return;
  }
  response.writeHead(what.status ?? 200, { "content-type": "application/json", ...what.headers });
  response.end(JSON.stringify(what.body ?? {}));
}

/** An endpoint where nothing listens. */
export async function deadEndpoint(): Promise<string> {
  const node = await startFakeNode(() => ({}));
  await node[Symbol.asyncDispose]();
  return node.endpoint;
}
