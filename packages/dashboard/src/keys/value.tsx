/** Shows values, and what differs between two. */
import { diffLines } from "diff";
import type { ComponentChildren, VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { Hint, More } from "../parts/blocks.tsx";
import { visible } from "../parts/visible.tsx";
import { bestForm, type Form, isSame, shownAs } from "./value-forms.ts";

/** A browser takes seconds to lay out much more. */
const CHARACTERS_MAX = 200_000;
const DIFFERENCE_MS_MAX = 200;
const CONTEXT_LINES = 3;

interface ValueProps {
  readonly label: string;
  readonly bytes: Uint8Array;
  readonly form?: Form;
}

export function Value({ bytes, form = bestForm(bytes), label }: ValueProps): VNode {
  const text = useMemo(() => shownAs(form, bytes), [form, bytes]);
  const [length, setLength] = useState(CHARACTERS_MAX);
  if (bytes.length === 0) return <Hint>The value is empty.</Hint>;
  if (text === undefined) return <Hint>The value is not {form}. Hex shows any value.</Hint>;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: The keyboard must scroll it.
    <section class="value" tabIndex={0} aria-label={label}>
      <pre class={form}>
        {visible(text.slice(0, length), text.includes("\n") ? "block" : "line")}
      </pre>
      {text.length > length && (
        <More onClick={() => setLength(5 * length)}>This is the beginning.</More>
      )}
    </section>
  );
}

export function Difference({
  after,
  before,
}: {
  readonly before: Uint8Array;
  readonly after: Uint8Array;
}): VNode {
  const parts = useMemo(() => {
    const forms = [bestForm(before), bestForm(after)];
    // Indenting would hide a difference that is only in the layout.
    const isAlike = (): boolean => shownAs("JSON", before) === shownAs("JSON", after);
    const form = forms.includes("hex")
      ? "hex"
      : forms.includes("text") || isAlike()
        ? "text"
        : "JSON";
    const [old = "", now = ""] = [before, after].map((bytes) => `${shownAs(form, bytes)}\n`);
    const isSmall = old.length + now.length <= 2 * CHARACTERS_MAX;
    return isSmall ? diffLines(old, now, { timeout: DIFFERENCE_MS_MAX }) : undefined;
  }, [before, after]);
  if (isSame(before, after)) return <Hint>The same value as before.</Hint>;
  if (parts === undefined) {
    return (
      <>
        <Hint>The values differ, and are too large to compare here. This is the whole value.</Hint>
        <Value label="The whole value" bytes={after} />
      </>
    );
  }
  const marked = (sign: string, lines: string): ComponentChildren =>
    lines
      .split("\n")
      .slice(0, -1)
      .map((line) => [sign, visible(line, "block"), "\n"]);
  return (
    <pre class="difference">
      {parts.map(({ added, removed, value }) => {
        if (added) return <ins>{marked("+ ", value)}</ins>;
        return removed ? <del>{marked("− ", value)}</del> : marked("  ", shortened(value));
      })}
    </pre>
  );
}

function shortened(text: string): string {
  const lines = text.split("\n");
  if (lines.length <= 2 * CONTEXT_LINES + 2) return text;
  return [...lines.slice(0, CONTEXT_LINES), "⋯", ...lines.slice(-CONTEXT_LINES - 1)].join("\n");
}
