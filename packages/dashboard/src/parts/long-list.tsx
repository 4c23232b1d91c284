/** A list of any length. Only the rows in sight are in the document. */
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useState } from "preact/hooks";

/** As in the style sheet. */
const ROW_PX = 32;
/** So many more on each side let the keyboard reach the next row, which scrolls the list. */
const SPARE_ROWS = 12;

interface LongListProps<Item> {
  readonly label: string;
  readonly items: readonly Item[];
  /** False while more may follow. */
  readonly isWhole?: boolean;
  /** Its rows have no links by which the keyboard could scroll it. */
  readonly isPlain?: boolean;
  readonly keyOf: (item: Item) => string;
  readonly onScroll?: (firstInSight: number) => void;
  readonly children: (item: Item) => ComponentChildren;
}

export function LongList<Item>(props: LongListProps<Item>): VNode {
  const { children, isPlain, isWhole = true, items, keyOf, label, onScroll } = props;
  const [top, setTop] = useState(0);
  useEffect(() => onScroll?.(top), [top]);
  const first = Math.max(0, Math.min(top, items.length) - SPARE_ROWS);
  const shown = items.slice(first, top + Math.ceil(screen.height / ROW_PX) + SPARE_ROWS);
  return (
    <div
      class="long-list"
      tabIndex={isPlain ? 0 : undefined}
      onScroll={({ currentTarget }) => setTop(Math.floor(currentTarget.scrollTop / ROW_PX))}
    >
      <ul
        aria-label={label}
        style={{ height: `${items.length * ROW_PX}px`, paddingTop: `${first * ROW_PX}px` }}
      >
        {shown.map((item, at) => (
          <li
            key={keyOf(item)}
            aria-posinset={first + at + 1}
            aria-setsize={isWhole ? items.length : -1}
          >
            {children(item)}
          </li>
        ))}
      </ul>
    </div>
  );
}
