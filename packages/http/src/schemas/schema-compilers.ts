import { createRequire } from "node:module";
import { assert } from "@caucus/base";
import type { AjvCompiler } from "@fastify/ajv-compiler";
import type { SerializerSelector } from "@fastify/fast-json-stringify-compiler";
import type {
  FastifyInstance,
  FastifySchema,
  FastifySchemaCompiler,
  FastifyServerOptions,
} from "fastify";

const unused = (): never => assert(false, "each route has the compilers of this file") as never;

/** Without this option, Fastify loads its compilers at once, although it never calls them. */
export const NO_COMPILERS: NonNullable<FastifyServerOptions["schemaController"]> = {
  compilersFactory: { buildValidator: unused, buildSerializer: unused },
};

const VALIDATION = {
  coerceTypes: false,
  removeAdditional: false,
  verbose: true,
  // A query parameter that may be repeated is a string or a list.
  allowUnionTypes: true,
  // The tests check the schemas. Here, it would hold up the first request that has a body by 50 ms.
  validateSchema: false,
  // `holdToDeclarations` checks this range.
  keywords: ["x-range"],
};

/**
 * Loads Fastify's own compilers, and compiles each schema, when the first request needs it. Otherwise,
 * Fastify compiles the schemas of all routes before the server listens, which took a quarter of the
 * time that a node needs to start.
 */
export function compileSchemasOnDemand(app: FastifyInstance): void {
  const validatorOf = once(() => {
    const create: typeof AjvCompiler = createRequire(import.meta.url)("@fastify/ajv-compiler");
    // The package declares that this takes a schema. In fact it takes a route's schema in a record.
    return create()({}, { customOptions: VALIDATION }) as FastifySchemaCompiler<FastifySchema>;
  });
  const serializerOf = once(() => {
    const create: typeof SerializerSelector = createRequire(import.meta.url)(
      "@fastify/fast-json-stringify-compiler",
    );
    return create()({}, {});
  });
  app.setValidatorCompiler((route) => {
    const compiled = once(() => validatorOf()(route));
    // Routes may call this themselves, so it returns and keeps the same as Ajv's own functions.
    const validate: ReturnType<FastifySchemaCompiler<FastifySchema>> = (data) => {
      const isValid = compiled()(data) === true;
      validate.errors = compiled().errors ?? null;
      return isValid;
    };
    return validate;
  });
  app.setSerializerCompiler((route) => {
    const serializer = once(() => serializerOf()({ httpStatus: "default", ...route }));
    return (data) => serializer()(data);
  });
}

/** A function that calls `make` once, when its result is first needed. */
function once<Made>(make: () => Made): () => Made {
  let made: { readonly value: Made } | undefined;
  return () => {
    made ??= { value: make() };
    return made.value;
  };
}
