import { connect, type IncomingHttpHeaders } from "node:http2";
import type { Socket } from "node:net";
import { ByteWriter } from "@caucus/base";
import type { CheckResult } from "@caucus/kv/registry";

/** `HealthCheckResponse.ServingStatus` of grpc.health.v1. */
const STATUSES: readonly string[] = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"];
const ANSWER_BYTES_MAX = 1_024;
const RECEIVED_BYTES_MAX: number = 128 * 1_024;
const GUARD_EVERY_MS = 50;
const TOO_LONG = "the answer is too long for a health check";
const FRAME_HEAD_BYTES = 5;

/** Calls `grpc.health.v1.Health/Check`. Each of its messages has one field, so it takes no library. */
export async function askGrpc(
  socket: Socket,
  authority: string,
  service: string,
  usesTls: boolean,
): Promise<CheckResult> {
  const session = connect(`${usesTls ? "https" : "http"}://${authority}`, {
    createConnection: () => socket,
    settings: { enablePush: false },
  });
  session.on("error", () => {});
  // Node.js reads the socket by itself, so a flood of frames shows only in the count of bytes.
  const guard = setInterval(() => {
    if (socket.bytesRead > RECEIVED_BYTES_MAX) session.destroy(new Error(TOO_LONG));
  }, GUARD_EVERY_MS);
  try {
    const call = session.request({
      ":method": "POST",
      ":path": "/grpc.health.v1.Health/Check",
      "content-type": "application/grpc",
      te: "trailers",
    });
    let code: unknown;
    const note = (headers: IncomingHttpHeaders): void => {
      code = headers["grpc-status"] ?? code;
    };
    call.on("response", note).on("trailers", note).end(requestOf(service));
    let answer = Buffer.alloc(0);
    for await (const chunk of call) {
      answer = Buffer.concat([answer, chunk as Buffer]);
      if (answer.length > ANSWER_BYTES_MAX) throw new Error(TOO_LONG);
    }
    if (code !== "0") return { status: "critical", output: `gRPC status ${code ?? "is missing"}` };
    const [tag, number = 0] = answer.subarray(FRAME_HEAD_BYTES);
    const said = STATUSES[tag === 0x08 ? number : 0] ?? String(number);
    return { status: said === "SERVING" ? "passing" : "critical", output: `gRPC health: ${said}` };
  } finally {
    clearInterval(guard);
    session.destroy();
  }
}

function requestOf(service: string): Buffer {
  const writer = new ByteWriter(64);
  writer.u8(0x0a);
  writer.string(service);
  const message = writer.finish();
  const head = Buffer.alloc(FRAME_HEAD_BYTES);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}
