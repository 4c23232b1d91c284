export type { MethodDefinition } from "@grpc/proto-loader";
