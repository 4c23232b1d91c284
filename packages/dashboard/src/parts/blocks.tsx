/** The pieces of which all pages are made. */
import { CaucusError } from "@caucus/client";
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { markedText } from "./marks.ts";
import type { Live } from "./use-live.ts";
import { visible } from "./visible.tsx";
import { sentence } from "./words.ts";

export type Tone = "good" | "warn" | "bad" | "quiet" | "lead";

interface Parent {
  readonly children?: ComponentChildren;
}

/** The colour only repeats what the text says. */
export function Badge({ children, tone }: Parent & { readonly tone: Tone }): VNode {
  return <span class={`badge ${tone}`}>{children}</span>;
}

const INPUTS = ["keydown", "pointerdown"] as const;

interface PanelProps extends Parent {
  readonly title: ComponentChildren;
  readonly actions?: ComponentChildren;
  /** For what the user has chosen, once that is loaded: if it is far down, the window scrolls to it. */
  readonly isWanted?: boolean;
}

/** What loads later may push the element down again, so this goes on until the user does something. */
function bringIntoSight(element: HTMLElement): () => void {
  let top = scrollY;
  const observer = new ResizeObserver(() => {
    if (scrollY !== top) return stop();
    if (element.getBoundingClientRect().top > innerHeight / 2)
      element.scrollIntoView({ block: "nearest" });
    top = scrollY;
  });
  const stop = (): void => {
    observer.disconnect();
    for (const type of INPUTS) removeEventListener(type, stop);
  };
  observer.observe(document.body);
  for (const type of INPUTS) addEventListener(type, stop);
  return stop;
}

export function Panel({ actions, children, isWanted, title }: PanelProps): VNode {
  const panel = useRef<HTMLElement>(null);
  useEffect(
    () => (isWanted ? bringIntoSight(panel.current as HTMLElement) : undefined),
    [isWanted],
  );
  return (
    <section ref={panel} class="panel">
      <header>
        <h2>{title}</h2>
        {actions && <div class="actions">{actions}</div>}
      </header>
      {children}
    </section>
  );
}

export function Hint({ children }: Parent): VNode {
  return <p class="hint">{children}</p>;
}

/** Ends a list that is cut. */
export function More({ children, onClick }: Parent & { readonly onClick: () => void }): VNode {
  return (
    <footer>
      {children}
      <button type="button" onClick={onClick}>
        Show more
      </button>
    </footer>
  );
}

/** So many characters at the end of a long name stay in sight. */
const TAIL_CHARACTERS = 12;

/** The name in a row. A long one loses its middle, because such names often differ only at the end. */
export function Name({
  isCode,
  text,
}: {
  readonly text: string;
  readonly isCode?: boolean;
}): VNode {
  const all = [...text];
  const at = all.length > 3 * TAIL_CHARACTERS ? all.length - TAIL_CHARACTERS : all.length;
  return (
    <span class={isCode ? "name code" : "name"} title={markedText(text)}>
      <span>{visible(all.slice(0, at).join(""))}</span>
      {at < all.length && <span>{visible(all.slice(at).join(""))}</span>}
    </span>
  );
}

/** A bar that is filled to `share`, from 0 to 1, with its words beside it. */
export function Gauge({
  children,
  isBad = false,
  share,
}: {
  readonly share: number;
  readonly isBad?: boolean;
  readonly children: ComponentChildren;
}): VNode {
  return (
    <span class="gauge">
      <span class={isBad ? "bar bad" : "bar"}>
        <span style={{ width: `${100 * Math.max(0, Math.min(1, share))}%` }} />
      </span>
      {children}
    </span>
  );
}

export function Lacks({ right, what }: { readonly right: string; readonly what: string }): VNode {
  return (
    <Hint>
      {what} needs the permission <code>{right}</code>. Sign out, and sign in with a token that has
      it.
    </Hint>
  );
}

export function causeOf({ cause, code, message }: CaucusError): string {
  if (code === "no_leader") return "This node knows no leader.";
  // The client wraps the failure of its only attempt, and a change of one key is sent as a transaction.
  const told =
    cause instanceof CaucusError && message.endsWith(cause.message) ? cause.message : message;
  return sentence(told.replace(/^(success|conditions)\.0\./, "the "));
}

function adviceOf({ code, outcome }: CaucusError): string {
  if (code === "permission_denied") return "Sign in with a token that may do this.";
  if (code === "wrong_cluster") return "Reload the page.";
  if (outcome === "unknown") return "It may have taken effect: look before you try again.";
  return outcome === "not_applied" ? "Nothing was changed." : "";
}

export function Failure({ error }: { readonly error: CaucusError }): VNode {
  return (
    <p class="notice bad" role="alert">
      {visible(causeOf(error))} {adviceOf(error)}
    </p>
  );
}

interface ShowProps<Value> {
  readonly live: Live<Value>;
  readonly children: (value: Value) => ComponentChildren;
}

/** What has been loaded, or why nothing has. */
export function Show<Value>({ children, live: { error, value } }: ShowProps<Value>): VNode {
  if (value === undefined) return error ? <Failure error={error} /> : <Hint>Loading…</Hint>;
  return (
    <>
      {error && (
        <p class="notice warn own-failure">
          This is old, and the page keeps trying. {visible(causeOf(error))}
        </p>
      )}
      {children(value)}
    </>
  );
}

interface TableProps extends Parent {
  readonly label: string;
  /** A name that ends with `#` is that of numbers. */
  readonly columns: readonly string[];
}

export function Table({ children, columns, label }: TableProps): VNode {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: On a narrow screen, the keyboard must scroll it.
    <section class="scrolls" tabIndex={0} aria-label={label}>
      <table>
        <thead>
          <tr>
            {columns.map((name) => (
              <th key={name} scope="col" class={name.endsWith("#") ? "figure" : undefined}>
                {name.replace(/#$/, "")}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </section>
  );
}

/** Those without a value are left out. */
export function Facts({ of }: { readonly of: Readonly<Record<string, ComponentChildren>> }): VNode {
  const given = Object.entries(of).filter(([, value]) => value !== undefined && value !== "");
  return (
    <dl class="facts">
      {given.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{typeof value === "string" ? visible(value) : value}</dd>
        </div>
      ))}
    </dl>
  );
}

interface SearchProps {
  readonly label: string;
  readonly value: string;
  /** Keeps the blanks at its ends, which may belong to a key. */
  readonly isExact?: boolean;
  readonly onSearch: (text: string) => void;
}

export function Search({ isExact, label, onSearch, value }: SearchProps): VNode {
  const field = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    (field.current as HTMLInputElement).value = value;
  }, [value]);
  return (
    <form
      class="search"
      onSubmit={(event) => {
        event.preventDefault();
        const text = field.current?.value ?? "";
        onSearch(isExact ? text : text.replace(/^[\s\p{Cf}]+|[\s\p{Cf}]+$/gu, ""));
      }}
    >
      <input
        ref={field}
        type="search"
        aria-label={label}
        placeholder={label}
        autocomplete="off"
        spellcheck={false}
      />
      <button type="submit">Search</button>
    </form>
  );
}
