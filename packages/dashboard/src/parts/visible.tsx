import type { ComponentChildren } from "preact";
import { type Layout, markOf, splitAtUnseen } from "./marks.ts";

/** A browser takes seconds to lay out many more elements, so the rest of such a text has no marks. */
const ELEMENTS_MAX = 5_000;

/**
 * Every text that users or targets supply is shown through this function. The style sheet draws the
 * marks, and the characters stay in the document, so whoever copies the text gets it unchanged.
 */
export function visible(text: string, layout: Layout = "line"): ComponentChildren {
  const pieces = splitAtUnseen(text, layout);
  if (pieces.length === 1) return text;
  const rest = pieces.slice(2 * ELEMENTS_MAX + 1);
  const marked = pieces.slice(0, 2 * ELEMENTS_MAX + 1).map((piece, at) =>
    at % 2 === 0 ? (
      piece
    ) : (
      <span class="mark" data-mark={markOf(piece)}>
        <span aria-hidden="true">{piece}</span>
      </span>
    ),
  );
  if (rest.length === 0) return marked;
  return [marked, <span class="mark" data-mark="no marks from here on" />, rest.join("")];
}
