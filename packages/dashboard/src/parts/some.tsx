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
  if (names.length === 0) return null;
  const first = names.slice(0, shown);
  return (
    <ul class="code">
      {first.map((name) => (
        <li key={name}>{visible(name)}</li>
      ))}
      {count > first.length && <li>and {number(count - first.length)} more</li>}
    </ul>
  );
}
