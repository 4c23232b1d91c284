import type { VNode } from "preact";
import { visible } from "./visible.tsx";
import { number } from "./words.ts";

interface SomeProps {
  readonly names: readonly string[];
  readonly shown: number;
  readonly count: number;
}

/** The first `shown` names, and how many of `count` are left. */
export function Some({ count, names, shown }: SomeProps): VNode | null {
  if (count === 0) return null;
  return (
    <ul class="code">
      {names.slice(0, shown).map((name) => (
        <li key={name}>{visible(name)}</li>
      ))}
      {count > shown && <li>and {number(count - shown)} more</li>}
    </ul>
  );
}
