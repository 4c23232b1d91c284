/** The routes of an OpenAPI document, with what they take and the fields of their answers. */
import { ABSENT, boundsOf, type Offer, type Place, placeOf, type Shape, shapeOf } from "./offer.ts";

interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly nullable?: boolean;
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: boolean | Schema;
  readonly items?: Schema;
  readonly oneOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly minItems?: number;
  readonly maxItems?: number;
}

interface Body {
  readonly required?: boolean;
  readonly content?: Readonly<Record<string, { readonly schema?: Schema }>>;
  readonly headers?: object;
}

interface Parameter {
  readonly in: string;
  readonly name: string;
  readonly required?: boolean;
  readonly schema?: Schema;
}

interface Operation {
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: Body;
  readonly responses?: Readonly<Record<string, Body>>;
}

export interface OpenApiDocument {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components?: { readonly schemas?: Readonly<Record<string, Schema>> };
}

export function routesOf(document: OpenApiDocument): Offer {
  const walk = new SchemaWalk(document.components?.schemas ?? {});
  const offer: Offer = new Map();
  for (const [path, operations] of Object.entries(document.paths)) {
    for (const [method, operation] of Object.entries(operations)) {
      // The names of a path's parameters don't travel.
      const route = `${method.toUpperCase()} ${path.replace(/\{[^}]*\}/g, "{}")}`;
      offer.set(route, placeOf([], shapeOfOperation(operation, walk)));
    }
  }
  return offer;
}

function shapeOfOperation(operation: Operation, walk: SchemaWalk): Shape {
  const shape = shapeOf();
  for (const { in: where, name, required, schema } of operation.parameters ?? []) {
    if (where === "path") continue;
    shape.members.set(`(${where} ${name.toLowerCase()})`, walk.placeOf(schema, required));
  }
  const { content = {}, required } = operation.requestBody ?? {};
  for (const [type, { schema }] of Object.entries(content)) {
    const isOnly = Object.keys(content).length === 1;
    shape.members.set(`(body ${type})`, walk.placeOf(schema, required === true && isOnly));
  }
  for (const [status, answer] of Object.entries(operation.responses ?? {})) {
    shape.members.set(`:${status}`, placeOf(["answer"]));
    for (const [type, { schema }] of Object.entries(answer.content ?? {})) {
      shape.members.set(`:${status} ${type}`, walk.placeOf(schema, true));
    }
    for (const name of Object.keys(answer.headers ?? {})) {
      shape.members.set(`:${status} header ${name.toLowerCase()}`, placeOf(["string"]));
    }
  }
  return shape;
}

class SchemaWalk {
  readonly #components: Readonly<Record<string, Schema>>;
  /** By their text, because the document repeats them. */
  readonly #shapes = new Map<string, Shape>();

  constructor(components: Readonly<Record<string, Schema>>) {
    this.#components = components;
  }

  placeOf(schema: Schema | undefined, isRequired: boolean | undefined): Place {
    const place = placeOf(isRequired === true ? [] : [ABSENT]);
    this.#add(schema ?? {}, place);
    return place;
  }

  #add(given: Schema, place: Place): void {
    const schema = this.#components[given.$ref?.split("/").at(-1) ?? ""] ?? given;
    const alternatives = schema.oneOf ?? schema.anyOf ?? [];
    const own = alternatives.length > 0 ? [] : ["unknown"];
    const min = schema.minimum ?? schema.minLength ?? schema.minItems;
    const max = schema.maximum ?? schema.maxLength ?? schema.maxItems;
    const words = schema.enum?.map((one) => JSON.stringify(one)) ?? [schema.type ?? own].flat();
    if (schema.type === undefined) for (const one of alternatives) this.#add(one, place);
    for (const word of [...words, ...boundsOf(min, max), ...(schema.nullable ? ["null"] : [])]) {
      if (word === "object" || word === "array") place.shapes.push(this.#shapeOf(schema));
      else place.words.add(word);
    }
  }

  #shapeOf(schema: Schema): Shape {
    const text = JSON.stringify(schema);
    const known = this.#shapes.get(text);
    if (known !== undefined) return known;
    const shape = shapeOf();
    this.#shapes.set(text, shape);
    const { additionalProperties: others, items, properties = {}, required = [] } = schema;
    for (const [name, inner] of Object.entries(properties)) {
      shape.members.set(`.${name}`, this.placeOf(inner, required.includes(name)));
    }
    if (typeof others === "object") shape.members.set(".*", this.placeOf(others, true));
    if (items !== undefined) shape.members.set("[]", this.placeOf(items, true));
    return shape;
  }
}
