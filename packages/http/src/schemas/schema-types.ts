import type { FromSchema } from "@caucus/api";
import type {
  FastifyBaseLogger,
  FastifyInstance,
  FastifyTypeProvider,
  RawReplyDefaultExpression,
  RawRequestDefaultExpression,
  RawServerDefault,
} from "fastify";

/** Derives the input of a handler, and the answers it may return, from the schema of its route. */
export interface SchemaTypes extends FastifyTypeProvider {
  readonly validator: FromSchema<this["schema"]>;
  readonly serializer: FromSchema<this["schema"]>;
}

/** A Fastify instance whose handlers are typed by the schemas of their routes. */
export type TypedApp = FastifyInstance<
  RawServerDefault,
  RawRequestDefaultExpression,
  RawReplyDefaultExpression,
  FastifyBaseLogger,
  SchemaTypes
>;
