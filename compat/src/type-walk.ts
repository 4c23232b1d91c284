import {
  type Checker,
  type Signature,
  SignatureKind,
  SymbolFlags,
  type Type,
  TypeFlags,
} from "typescript/sync";
import { INSTANCE } from "./losses.ts";
import { ABSENT, type Place, placeOf, type Shape, shapeOf } from "./offer.ts";

/** Other literals are prose, which may change. */
const WORD = /^[\w./:+-]{0,40}$/;

/** Within an install, our own packages are below `node_modules` too. */
const FOREIGN = /\/node_modules\/(?!@?caucus\/)/;

/** Turns the compiler's types into places. Of a foreign type, only its name and arguments count. */
export class TypeWalk {
  readonly #checker: Checker;
  readonly #shapes = new Map<number, Shape>();

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  placeOf(type: Type | undefined, place: Place = placeOf()): Place {
    const members = type === undefined ? [] : type.isUnionType() ? type.getTypes() : [type];
    for (const member of members) {
      const found = this.#alternativeOf(member, members.length);
      if (typeof found === "string") place.words.add(found);
      else if (!place.shapes.includes(found)) place.shapes.push(found);
    }
    return place;
  }

  #alternativeOf(type: Type, count: number): string | Shape {
    if (type.isStringLiteralType()) return WORD.test(type.value) ? `"${type.value}"` : "string";
    if (type.isNumberLiteralType()) return count > 1 ? String(type.value) : "number";
    if (type.flags & TypeFlags.Void) return ABSENT;
    if (type.flags & TypeFlags.TemplateLiteral) return "string";
    if (type.flags & TypeFlags.Instantiable) return "generic";
    if (type.isIntersectionType() && !type.getTypes().every((part) => part.isObjectType())) {
      return this.#alternativeOf(type.getTypes()[0] as Type, count);
    }
    if (!type.isObjectType() && !type.isIntersectionType()) return this.#checker.typeToString(type);
    return this.#shapes.get(type.id) ?? this.#describe(type);
  }

  #describe(type: Type): string | Shape {
    const checker = this.#checker;
    const symbol = type.getSymbol();
    const name = symbol?.name.startsWith("__") ? undefined : symbol?.name;
    const isArray = checker.isArrayType(type) || checker.isTupleType(type);
    const isForeign = symbol?.declarations.some(({ path }) => FOREIGN.test(path));
    if (!isArray && (name === undefined || isForeign !== true)) {
      const shape = shapeOf([], type.getAliasSymbol()?.name ?? name);
      this.#shapes.set(type.id, shape);
      this.#addMembers(type, shape);
      if ((symbol?.flags ?? 0) & SymbolFlags.Class) shape.members.set(INSTANCE, placeOf());
      return shape;
    }
    const inner = type.isTypeReference() ? checker.getTypeArguments(type) : [];
    if (!isArray && (inner.length === 0 || name?.endsWith("Array") || name === "Buffer")) {
      return name ?? "object";
    }
    // Not kept by id: a reader finds `[] = string` faster in place than behind a label.
    const shape = shapeOf();
    for (const [position, argument] of inner.entries()) {
      const member = isArray ? "[]" : `<${name} ${position}>`;
      shape.members.set(member, this.placeOf(argument, shape.members.get(member)));
    }
    return shape;
  }

  #addMembers(type: Type, { members }: Shape): void {
    const checker = this.#checker;
    const kinds = [SignatureKind.Call, SignatureKind.Construct];
    const overloads = kinds.flatMap((kind) => checker.getSignaturesOfType(type, kind));
    this.#addSignatures(overloads, members);
    const properties = checker
      .getPropertiesOfType(type)
      .filter(({ name }) => name !== "prototype" && !name.includes("#"))
      .filter((member) => !member.getJsDocTags(checker).some(({ name }) => name === "internal"));
    const types = properties.length === 0 ? [] : checker.getTypeOfSymbol(properties);
    for (const [position, { name }] of properties.entries()) {
      // Well-known symbols carry a number that differs from run to run.
      members.set(`.${name.replace(/^.*@(\w+)@\d+$/, "@$1")}`, this.placeOf(types[position]));
    }
    for (const { valueType } of checker.getIndexInfosOfType(type)) {
      members.set(".*", this.placeOf(valueType, members.get(".*")));
    }
  }

  #addSignatures(overloads: readonly Signature[], members: Shape["members"]): void {
    const countMax = Math.max(0, ...overloads.map(({ parameters }) => parameters.length));
    for (const signature of overloads) {
      const types = countMax === 0 ? [] : this.#checker.getTypeOfSymbol(signature.getParameters());
      for (let position = 0; position < countMax; position++) {
        const place = this.placeOf(types[position], members.get(`(${position})`));
        if (position >= types.length - Number(signature.hasRestParameter)) place.words.add(ABSENT);
        members.set(`(${position})`, place);
      }
      const result = this.#checker.getReturnTypeOfSignature(signature);
      members.set("()", this.placeOf(result, members.get("()")));
    }
  }
}
