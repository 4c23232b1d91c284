export { startStandbyServer } from "./connections/standby-server.ts";
export { DIALECTS, type DialectName, HTTP_DEFAULTS } from "./deprecated.ts";
export type { HttpErrorCode } from "./errors/error-to-status.ts";
export { ERROR_TO_STATUS, statusOf } from "./errors/error-to-status.ts";
export type { Problem } from "./errors/problem.ts";
export type { RateLimit } from "./hooks/rate-limit.ts";
export type { GrpcConnections, HttpAddress, HttpServerOptions } from "./options.ts";
export type { HttpServer } from "./server.ts";
export { createHttpServer } from "./server.ts";
