/** A list of any length. Only the rows in sight are in the document. */
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";

/** As in the style sheet. */
const ROW_PX = 32;
/** So many more on each side let the keyboard reach the next row, which scrolls the list. */
const SPARE_ROWS = 12;

const STEPS: Readonly<Record<string, number>> = { ArrowUp: -1, ArrowDown: 1 };

interface LongListProps<Item> {
  readonly label: string;
  readonly items: readonly Item[];
  /** False while more may follow. */
  readonly isWhole?: boolean;
  /** Its rows have no links by which the keyboard could scroll it. */
  readonly isPlain?: boolean;
  readonly keyOf: (item: Item) => string;
  /** The key of the row that is open. The list scrolls to it once. */
  readonly chosen?: string | undefined;
  readonly onScroll?: (firstInSight: number) => void;
  readonly children: (item: Item) => ComponentChildren;
}

export function LongList<Item>(props: LongListProps<Item>): VNode {
  const { children, chosen, isPlain, isWhole = true, items, keyOf, label, onScroll } = props;
  const [top, setTop] = useState(0);
  useEffect(() => onScroll?.(top), [top]);
  const first = Math.max(0, Math.min(top, items.length) - SPARE_ROWS);
  const shown = items.slice(first, top + Math.ceil(screen.height / ROW_PX) + SPARE_ROWS);
  const list = useRef<HTMLUListElement>(null);
  const chosenAt = chosen === undefined ? -1 : items.findIndex((item) => keyOf(item) === chosen);
  useEffect(() => {
    const box = list.current?.parentElement as HTMLElement;
    const belowPx = chosenAt * ROW_PX - box.scrollTop;
    if (chosenAt >= 0 && (belowPx <= -ROW_PX || belowPx >= box.clientHeight))
      box.scrollTop += belowPx - box.clientHeight / 2;
  }, [chosen, chosenAt >= 0]);
  const links = (): HTMLAnchorElement[] => [...(list.current?.querySelectorAll("a") ?? [])];
  // The list is one stop of the Tab key, and the arrows move within it.
  const leaveOneStop = (): void => {
    const all = links();
    const stop =
      all.find((link) => link === document.activeElement) ??
      all.find((link) => link.hasAttribute("aria-current")) ??
      all[top - first] ??
      all[0];
    for (const link of all) link.tabIndex = link === stop ? 0 : -1;
  };
  useLayoutEffect(leaveOneStop);
  const move = (event: KeyboardEvent): void => {
    const [all, step] = [links(), STEPS[event.key]];
    if (step === undefined) return;
    event.preventDefault();
    all[all.indexOf(event.target as HTMLAnchorElement) + step]?.focus();
  };
  return (
    <div
      class="long-list"
      tabIndex={isPlain ? 0 : undefined}
      onScroll={({ currentTarget }) => setTop(Math.floor(currentTarget.scrollTop / ROW_PX))}
    >
      <ul
        ref={list}
        onKeyDown={move}
        onFocusIn={leaveOneStop}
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
