export type { RateLimit } from "@caucus/server/internal";
export type { HttpErrorCode, Problem } from "@caucus/server/internal/http";
export { ERROR_TO_STATUS, statusOf } from "@caucus/server/internal/http";
export { startStandbyServer } from "./connections/standby-server.ts";
export { DIALECTS, type DialectName } from "./defaults.ts";
export type { GrpcConnections, HttpAddress, HttpServerOptions } from "./options.ts";
export type { HttpServer } from "./server.ts";
export { createHttpServer } from "./server.ts";
