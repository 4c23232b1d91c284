/** Where the next click would land. */

/** A hand moves a little between two clicks. */
const MARGIN_PX = 12;

let last: PointerEvent | undefined;

for (const type of ["pointermove", "pointerdown"] as const) {
  addEventListener(type, (event) => {
    last = event;
  });
}

export function isUnderPointer(element: Element): boolean {
  if (last === undefined) return false;
  const { height, width, x, y } = element.getBoundingClientRect();
  return (
    Math.abs(last.clientX - x - width / 2) < width / 2 + MARGIN_PX &&
    Math.abs(last.clientY - y - height / 2) < height / 2 + MARGIN_PX
  );
}
