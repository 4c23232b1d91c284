/**
 * An offer as text: a line `name = word | word` for each place. The word `{}` stands for the shape
 * whose members follow, indented. A shape that is used twice stands at the end, as `&Name`.
 */
import { type Offer, type Place, placeOf, type Shape, shapeOf } from "./offer.ts";

const INLINE = "{}";

export function formatOffer(offer: Offer): string {
  const uses = new Map<Shape, number>();
  countUses(offer, uses);
  const labels = new Map<Shape, string>();
  const counts = new Map<string, number>();
  const labelOf = (shape: Shape): string => {
    if (!labels.has(shape)) {
      const name = shape.name ?? "";
      const count = (counts.get(name) ?? 0) + 1;
      counts.set(name, count);
      labels.set(shape, count === 1 && name !== "" ? `&${name}` : `&${name}#${count}`);
    }
    return labels.get(shape) as string;
  };
  const lines: string[] = [];
  const write = (members: ReadonlyMap<string, Place>, indent: string): void => {
    for (const [name, { words, shapes }] of members) {
      const inline = shapes.length === 1 ? shapes.find((one) => uses.get(one) === 1) : undefined;
      const others = inline === undefined ? shapes.map(labelOf) : [INLINE];
      lines.push(`${indent}${name} = ${[...others, ...[...words].sort()].join(" | ")}`);
      if (inline !== undefined) write(inline.members, `${indent} `);
    }
  };
  write(new Map([...offer].sort(([a], [b]) => (a < b ? -1 : 1))), "");
  for (const [shape, label] of labels) {
    lines.push(`${label} = ${INLINE}`);
    write(shape.members, " ");
  }
  return `${lines.join("\n")}\n`;
}

function countUses(members: ReadonlyMap<string, Place>, uses: Map<Shape, number>): void {
  for (const shape of [...members.values()].flatMap(({ shapes }) => shapes)) {
    uses.set(shape, (uses.get(shape) ?? 0) + 1);
    if (uses.get(shape) === 1) countUses(shape.members, uses);
  }
}

export function parseOffer(text: string): Offer {
  const offer: Offer = new Map();
  const labelled = new Map<string, Shape>();
  const shapeCalled = (label: string): Shape => {
    const shape = labelled.get(label) ?? shapeOf([], label.replace(/^&|#\d+$/g, "") || undefined);
    labelled.set(label, shape);
    return shape;
  };
  const owners: Map<string, Place>[] = [offer];
  for (const [, indent = "", name = "", rest = ""] of text.matchAll(/^( *)(.+?) = (.*)$/gm)) {
    if (name.startsWith("&")) {
      owners[1] = shapeCalled(name).members;
      continue;
    }
    const place = placeOf();
    for (const word of rest.split(" | ")) {
      if (word === INLINE) {
        const shape = shapeOf();
        place.shapes.push(shape);
        owners[indent.length + 1] = shape.members;
      } else if (word.startsWith("&")) place.shapes.push(shapeCalled(word));
      else if (word !== "") place.words.add(word);
    }
    owners[indent.length]?.set(name, place);
  }
  return offer;
}
