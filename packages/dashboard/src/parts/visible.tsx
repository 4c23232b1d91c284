import type { ComponentChildren } from "preact";
import { type Layout, markedText, markOf, splitAtUnseen } from "./marks.ts";

/** A browser takes seconds to lay out many more elements, so a text with more gets its marks as text. */
const ELEMENTS_MAX = 5_000;

/**
 * Every text that users or targets supply is shown through this function. The style sheet draws the
 * marks, and the characters stay in the document, so whoever copies the text gets it unchanged.
 */
export function visible(text: string, layout: Layout = "line"): ComponentChildren {
  const pieces = splitAtUnseen(text, layout);
  if (pieces.length === 1) return text;
  if (pieces.length > 2 * ELEMENTS_MAX) return markedText(text, layout);
  return pieces.map((piece, at) =>
    at % 2 === 0 ? (
      piece
    ) : (
      <span class="mark" data-mark={markOf(piece)}>
        <span aria-hidden="true">{piece}</span>
      </span>
    ),
  );
}
