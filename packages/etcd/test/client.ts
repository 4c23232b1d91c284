/** Clients that share no code with the server: one for gRPC, one for the gateway. Both fit etcd too. */
import * as http from "node:http";
import * as https from "node:https";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { Client, credentials, Metadata, type StatusObject } from "@grpc/grpc-js";
import { loadSync, type ServiceDefinition } from "@grpc/proto-loader";
import { fromWire, type Message, toWire } from "./message.ts";

export const TRANSPORTS = ["grpc", "gateway"] as const;
export type Transport = (typeof TRANSPORTS)[number];

export interface ClientOptions {
  readonly tls?: { readonly ca: string; readonly cert?: string; readonly key?: string };
  readonly metadata?: Readonly<Record<string, string>>;
}

/** A call of any kind. Its last message is `{ end }`, with "OK" or "(code) text". */
export interface Call {
  send(request: Message): void;
  halfClose(): void;
  next(): Promise<Message>;
  cancel(): void;
}

export interface EtcdClient {
  /** `method` is its name in gRPC, without the service. */
  open(method: string): Call;
  close(): void;
}

/** The only answer of a call, or its end. */
export function ask(client: EtcdClient, method: string, request: Message = {}): Promise<Message> {
  const call = client.open(method);
  call.send(request);
  call.halfClose();
  return call.next();
}

/** The same, for what must succeed. */
export async function must(
  client: EtcdClient,
  method: string,
  request?: Message,
): Promise<Message> {
  const answer = await ask(client, method, request);
  if (answer.end !== undefined) throw new Error(`${method}: ${answer.end}`);
  return answer;
}

const PROTOS = loadSync(["rpc.proto", "lock.proto", "election.proto", "health.proto"], {
  includeDirs: [fileURLToPath(new URL("../proto", import.meta.url))],
  ...{ keepCase: true, longs: String, enums: String, bytes: String },
});

/** The name `Watch` is that of keys. */
export const METHODS: Readonly<Record<string, ServiceDefinition[string]>> = Object.fromEntries(
  Object.entries(PROTOS)
    .filter(([, definition]) => !("format" in definition))
    .flatMap(([service, methods]) =>
      Object.entries(methods).map(([name, method]) => [
        service.endsWith("Health") ? `Health${name}` : name,
        method,
      ]),
    ),
);

const PATHS: Readonly<Record<string, string>> = {
  Compact: "kv/compaction",
  Watch: "watch",
  MoveLeader: "maintenance/transfer-leadership",
  UserChangePassword: "auth/user/changepw",
};

class Inbox {
  readonly #messages: Message[] = [];
  #wake: () => void = () => {};

  put(message: Message): void {
    this.#messages.push(message);
    this.#wake();
  }

  async next(): Promise<Message> {
    if (this.#messages.length === 0) {
      await new Promise<void>((resolve, reject) => {
        const late = setTimeout(() => reject(new Error("no message within 30 s")), 30_000);
        this.#wake = () => {
          clearTimeout(late);
          resolve();
        };
      });
    }
    return this.#messages.shift() as Message;
  }
}

export function connect(
  transport: Transport,
  port: number,
  options: ClientOptions = {},
): EtcdClient {
  return transport === "grpc" ? overGrpc(port, options) : overGateway(port, options);
}

function overGrpc(port: number, { metadata = {}, tls }: ClientOptions): EtcdClient {
  const [ca, key, cert] = [tls?.ca, tls?.key, tls?.cert].map((pem) => pem && Buffer.from(pem));
  const client = new Client(
    `127.0.0.1:${port}`,
    ca ? credentials.createSsl(ca, key || null, cert || null) : credentials.createInsecure(),
    {
      "grpc.max_receive_message_length": -1,
      "grpc.use_local_subchannel_pool": 1,
      "grpc.enable_http_proxy": 0,
      ...(tls && { "grpc.ssl_target_name_override": "localhost" }),
    },
  );
  return {
    open(method) {
      const { path, requestSerialize, responseDeserialize } = METHODS[method] ?? unknown(method);
      const head = Metadata.fromHttp2Headers(metadata);
      const call = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, head);
      const inbox = new Inbox();
      // A failure destroys the stream, which must have handed over its messages by then.
      call.on("data", (answer: object) => inbox.put(fromWire(method, answer)));
      call.on("error", ({ code, details }: StatusObject) =>
        setImmediate(() => inbox.put({ end: `(${code}) ${details}` })),
      );
      call.on("status", ({ code }: StatusObject) => {
        if (code === 0) setImmediate(() => inbox.put({ end: "OK" }));
      });
      return {
        send: (request) => void call.write(toWire(method, request)),
        halfClose: () => void call.end(),
        next: () => inbox.next(),
        cancel: () => call.cancel(),
      };
    },
    close: () => client.close(),
  };
}

function overGateway(port: number, { metadata = {}, tls }: ClientOptions): EtcdClient {
  const { Agent, request } = tls ? https : http;
  const agent = new Agent({ keepAlive: true, ...tls });
  const headers = Object.fromEntries(
    Object.entries(metadata).map(([name, value]) => [
      name === "token" ? "authorization" : `grpc-metadata-${name}`,
      value,
    ]),
  );
  return {
    open(method) {
      const path = `/v3/${PATHS[method] ?? pathOf(method)}`;
      const inbox = new Inbox();
      const call = request({ agent, headers, host: "127.0.0.1", port, path, method: "POST" });
      call.on("error", ({ message }) => inbox.put({ end: message }));
      call.on("response", (response) => {
        const lines = createInterface({ input: response });
        lines.on("line", (line) => inbox.put(messageIn(method, line)));
        lines.on("error", ({ message }) => inbox.put({ end: message }));
        lines.on("close", () => inbox.put({ end: "OK" }));
      });
      return {
        send: (message) => void call.write(JSON.stringify(toWire(method, message))),
        halfClose: () => void call.end(),
        next: () => inbox.next(),
        cancel: () => void call.destroy(),
      };
    },
    close: () => agent.destroy(),
  };
}

/** `/etcdserverpb.Lease/LeaseGrant` is at `lease/grant`, and so on. */
function pathOf(method: string): string {
  const [, service, name = ""] =
    /(\w+)\/(\w+)$/.exec((METHODS[method] ?? unknown(method)).path) ?? [];
  const rest = name
    .replace(/^(Lease|Auth)(?=[A-Z])|(?<=.)(Role|Permission)$/, "")
    .replace(/^(Member|User|Role)/, "$1/");
  return `${service}/${rest}`.toLowerCase();
}

function messageIn(method: string, line: string): Message {
  const body = JSON.parse(line);
  if (body.error === undefined) return fromWire(method, body.result ?? body);
  const { code, message } = typeof body.error === "string" ? body : body.error;
  return { end: `(${code}) ${message}` };
}

function unknown(method: string): never {
  throw new Error(`there is no method ${method}`);
}
