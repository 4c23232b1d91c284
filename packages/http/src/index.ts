export { startStandbyServer } from "./connections/standby-server.ts";
export type { GrpcConnections, HttpServerOptions } from "./options.ts";
export { createHttpServer, type HttpServer } from "./server.ts";
