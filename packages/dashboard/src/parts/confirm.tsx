/** A change that says first what it will do. Whatever destroys or overwrites is the button of such a dialog. */
import { CaucusError } from "@caucus/client";
import { type ComponentChildren, createContext, type VNode } from "preact";
import { useCallback, useContext, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { causeOf, Failure } from "./blocks.tsx";
import { isUnderPointer } from "./pointer.ts";
import { visible } from "./visible.tsx";

export interface Action {
  readonly isBusy: boolean;
  readonly error: CaucusError | undefined;
  /** Resolves with whether the work has succeeded. */
  readonly run: (work: () => Promise<unknown>) => Promise<boolean>;
}

export function useAction(): Action {
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<CaucusError>();
  const run: Action["run"] = async (work) => {
    setBusy(true);
    const failure = await work().then(() => undefined, CaucusError.from);
    setError(failure);
    setBusy(false);
    return failure === undefined;
  };
  return { isBusy, error, run };
}

/** What a dialog says and does. It is fixed when the dialog opens, whatever happens to the page behind it. */
export interface Plan {
  /** Names the subject, since an outcome that comes late is shown only with this. */
  readonly question: string;
  readonly body: ComponentChildren;
  /** Why it can't be done; the dialog then only says so. */
  readonly obstacle?: string | undefined;
  /** Is given the fields of the body. */
  readonly act: (fields: FormData) => Promise<unknown>;
}

interface ConfirmProps {
  /** Of both buttons. */
  readonly label: string;
  readonly isGrave?: boolean;
  readonly plan: () => Plan | Promise<Plan>;
}

type Asked = Plan & Omit<ConfirmProps, "plan"> & { readonly keepFocus: () => void };

/** A change often removes its own button. The focus then goes to what is left around that. */
function focusKeeperOf(button: HTMLElement): () => void {
  const trail: HTMLElement[] = [];
  for (let each = button.parentElement; each; each = each.parentElement) trail.push(each);
  return () => {
    if (document.activeElement !== document.body) return;
    const nearest = trail.find(({ isConnected }) => isConnected) as HTMLElement;
    if (nearest.tabIndex < 0) nearest.tabIndex = -1;
    nearest.focus({ preventScroll: true });
  };
}

const ASK = createContext<(asked: Asked) => void>(() => {});

export function Confirm({ isGrave = false, label, plan }: ConfirmProps): VNode {
  const ask = useContext(ASK);
  const { isBusy, run } = useAction();
  const button = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => {
    const own = button.current as HTMLButtonElement;
    return () => {
      if (document.activeElement === own) queueMicrotask(focusKeeperOf(own));
    };
  }, []);
  const open = async (): Promise<void> => {
    const [{ hash }, keepFocus] = [location, focusKeeperOf(button.current as HTMLElement)];
    let planned: Plan;
    try {
      planned = await plan();
    } catch (thrown) {
      const obstacle = causeOf(CaucusError.from(thrown));
      planned = { question: `${label}: not possible now`, body: null, obstacle, act: open };
    }
    // Over another view, the question would seem to be about that. Over another dialog, it would take
    // a click that was meant for that.
    if (location.hash === hash && document.querySelector("dialog[open]") === null)
      ask({ ...planned, isGrave, keepFocus, label });
  };
  return (
    <button
      ref={button}
      type="button"
      class={isGrave ? "grave" : undefined}
      aria-busy={isBusy}
      onClick={() => isBusy || run(open)}
    >
      {label}…
    </button>
  );
}

/** Holds the dialogs of all that is within it, so that they outlast their buttons and their pages. */
export function Dialogs({ children }: { readonly children: ComponentChildren }): VNode {
  const [all, setAll] = useState<readonly Asked[]>([]);
  const ask = useCallback((asked: Asked) => setAll((others) => [...others, asked]), []);
  return (
    <ASK.Provider value={ask}>
      {all.map((asked) => (
        <Dialog
          key={asked}
          asked={asked}
          drop={() => setAll((others) => others.filter((each) => each !== asked))}
        />
      ))}
      {children}
    </ASK.Provider>
  );
}

const SENT = "The request was sent, and can't be withdrawn. It is not sent again.";

/** Neither a second click nor a second Enter can reach the button that acts. */
function show(dialog: HTMLDialogElement): void {
  dialog.showModal();
  const deed = dialog.querySelector("[type=submit]") as HTMLElement;
  if (isUnderPointer(deed)) deed.parentElement?.setAttribute("data-reversed", "");
  const first = dialog.querySelector("input[required]") ?? deed.previousElementSibling;
  (first as HTMLElement).focus({ preventScroll: true });
}

function Dialog({ asked, drop }: { readonly asked: Asked; readonly drop: () => void }): VNode {
  const { act, body, isGrave, keepFocus, label, obstacle, question } = asked;
  const dialog = useRef<HTMLDialogElement>(null);
  const [id, { error, isBusy, run }] = [useId(), useAction()];
  const [isLeft, setLeft] = useState(false);
  useLayoutEffect(() => show(dialog.current as HTMLDialogElement), []);
  if (isLeft) {
    return (
      <div class={`notice late ${isBusy ? "warn" : error ? "bad" : "good"}`} role="status">
        <strong>{visible(question)}</strong>
        {error && !isBusy ? <Failure error={error} /> : <p>{isBusy ? SENT : "This was done."}</p>}
        {!isBusy && (
          <button type="button" onClick={drop}>
            Dismiss
          </button>
        )}
      </div>
    );
  }
  return (
    <dialog
      ref={dialog}
      class="question"
      onClose={({ currentTarget }) => {
        if (isBusy && !currentTarget.returnValue) setLeft(true);
        else drop();
        // The browser lets go of the dialog's own button only once that is removed.
        setTimeout(keepFocus);
      }}
      aria-labelledby={id}
    >
      <form
        onSubmit={async (event) => {
          event.preventDefault();
          if (isBusy) return;
          const fields = new FormData(event.currentTarget);
          if (await run(() => act(fields))) dialog.current?.close("done");
        }}
      >
        <h2 id={id}>{visible(question)}</h2>
        {obstacle === undefined ? body : <p class="notice warn">{visible(obstacle)}</p>}
        {isBusy ? <p class="faint">{SENT}</p> : error && <Failure error={error} />}
        <div class="actions">
          <button type="button" onClick={() => dialog.current?.close()}>
            {isBusy ? "Close" : "Cancel"}
          </button>
          <button
            type="submit"
            class={isGrave ? "primary grave" : "primary"}
            disabled={obstacle !== undefined}
            aria-disabled={isBusy}
          >
            {isBusy ? "Working…" : label}
          </button>
        </div>
      </form>
    </dialog>
  );
}
