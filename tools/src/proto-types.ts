/**
 * Prints packages/rpc/src/messages/proto-types.ts: a type for each message and service of its .proto files,
 * as proto-loader reads and writes them with the options of @caucus/rpc. `npm run fix` writes the
 * file.
 */
import { join } from "node:path";
import protobuf from "protobufjs";
import { formatted } from "./formatted.ts";

const FOLDER = "packages/rpc/proto";
const FILES = ["peer.proto", "cluster.proto"];

const SCALARS: Readonly<Record<string, string>> = {
  bool: "boolean",
  bytes: "Uint8Array",
  string: "string",
  uint32: "number",
  uint64: "number",
};

const root = new protobuf.Root();
root.resolvePath = (_origin, target) => join(FOLDER, target);
root.loadSync(FILES, { alternateCommentMode: true }).resolveAll();
const declarations = root.lookup("caucus.v1") as protobuf.Namespace;
const source = `
  /**
   * Written by \`npm run fix\` from proto/*.proto: do not edit. At most one of the optional fields of a
   * message is set.
   */
  import type { MethodDefinition } from "@grpc/proto-loader";

  ${declarations.nestedArray.map(declarationOf).join("\n\n")}
`;
process.stdout.write(formatted("packages/rpc/src/messages/proto-types.ts", source));

function declarationOf(declaration: protobuf.ReflectionObject): string {
  if (declaration instanceof protobuf.Service) return serviceOf(declaration);
  if (declaration instanceof protobuf.Enum) return enumOf(declaration);
  if (!(declaration instanceof protobuf.Type)) throw new Error(`unknown: ${declaration}`);
  const fields = declaration.fieldsArray.map(fieldOf);
  const name = typeName(declaration);
  const type =
    fields.length === 0
      ? `export type ${name} = Readonly<Record<string, never>>;`
      : `export interface ${name} {\n${fields.join("\n")}\n}`;
  const nested = declaration.nestedArray.map((inner) => `\n\n${declarationOf(inner)}`);
  return `${commentOf(declaration)}${type}${nested.join("")}`;
}

function fieldOf(field: protobuf.Field): string {
  // Of the fields in a `oneof`, only the one that is set is present.
  const mark = field.partOf === null ? "" : "?";
  return `${commentOf(field)}readonly ${field.name}${mark}: ${typeOf(field)};`;
}

function typeOf(field: protobuf.Field): string {
  const { partOf, repeated, resolvedType, type } = field;
  const one = resolvedType === null ? SCALARS[type] : typeName(resolvedType);
  if (one === undefined) throw new Error(`${field.fullName} has the unknown type ${type}`);
  if (field.map) return `Readonly<Record<string, ${one}>>`;
  if (repeated) return `readonly ${one}[]`;
  // Values that only a newer version knows arrive as numbers.
  if (resolvedType instanceof protobuf.Enum) return `${one} | number`;
  return resolvedType === null || partOf !== null ? one : `${one} | null`;
}

function enumOf(declaration: protobuf.Enum): string {
  const names = Object.keys(declaration.values).map((name) => `"${name}"`);
  return `${commentOf(declaration)}export type ${typeName(declaration)} = ${names.join(" | ")};`;
}

function serviceOf(service: protobuf.Service): string {
  const methods = service.methodsArray.map((method) => {
    const { name, resolvedRequestType: request, resolvedResponseType: response } = method;
    if (request === null || response === null) throw new Error(`${name} is not resolved`);
    const types = `${typeName(request)}, ${typeName(response)}`;
    return `${commentOf(method)}readonly ${name}: MethodDefinition<${types}>;`;
  });
  const head = `export interface ${service.name}Service`;
  return `${commentOf(service)}${head} {\n${methods.join("\n")}\n}`;
}

/** Messages end in "Message", because the types that the node works with have the short names. */
function typeName(type: protobuf.Type | protobuf.Enum): string {
  if (type instanceof protobuf.Enum) return `${type.parent?.name ?? ""}${type.name}`;
  return type.name.endsWith("Message") ? type.name : `${type.name}Message`;
}

function commentOf({ comment }: protobuf.ReflectionObject): string {
  if (comment === null) return "";
  const [only = "", ...more] = comment.split("\n");
  return more.length === 0 ? `/** ${only} */\n` : `/**\n * ${[only, ...more].join("\n * ")}\n */\n`;
}
