import type { Socket } from "node:net";
import { ByteWriter } from "@caucus/base";
import { CallError, GrpcConnection, requestHead, unaryCall } from "@caucus/grpc";
import type { CheckResult } from "@caucus/kv";

/** `HealthCheckResponse.ServingStatus` of grpc.health.v1. */
const STATUSES: readonly string[] = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"];
const ANSWER_BYTES_MAX = 1_024;
const RECEIVED_BYTES_MAX: number = 128 * 1_024;

/**
 * Calls `grpc.health.v1.Health/Check`. Each of its messages has one field, so it takes no library.
 * The caller closes the socket.
 */
export async function askGrpc(
  socket: Socket,
  authority: string,
  service: string,
  usesTls: boolean,
): Promise<CheckResult> {
  const connection = new GrpcConnection(socket, {});
  socket.on("data", () => {
    if (socket.bytesRead > RECEIVED_BYTES_MAX)
      connection.destroy("the answer is too long for a health check");
  });
  const head = requestHead({ authority, usesTls }, "/grpc.health.v1.Health/Check");
  const request = new ByteWriter();
  request.u8(0x0a);
  request.string(service);
  try {
    const limits = { answerBytesMax: ANSWER_BYTES_MAX };
    const [tag, number = 0] = await unaryCall(connection, head, request.finish(), limits);
    const said = STATUSES[tag === 0x08 ? number : 0] ?? String(number);
    return { status: said === "SERVING" ? "passing" : "critical", output: `gRPC health: ${said}` };
  } catch (thrown) {
    if (!(thrown instanceof CallError)) throw thrown;
    const reason = thrown.message && `: ${thrown.message.slice(0, ANSWER_BYTES_MAX)}`;
    return { status: "critical", output: `gRPC status ${thrown.status}${reason}` };
  }
}
