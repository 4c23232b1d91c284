export type { Work } from "./core/session.ts";
export type { CallStream, StreamListener } from "./core/stream.ts";
export { GrpcConnection, type GrpcConnectionOptions } from "./driver/grpc-connection.ts";
export { type Pacer, pacerOf } from "./driver/pacer.ts";
export { CallError, unaryCall } from "./driver/unary-call.ts";
export { ERRORS, refusalOfConnection } from "./wire/frames.ts";
export { encodeHeaders, type Headers } from "./wire/hpack.ts";
export {
  requestHead,
  STATUS_CODES,
  statusIn,
  timeoutIn,
  trailersOf,
} from "./wire/metadata.ts";
