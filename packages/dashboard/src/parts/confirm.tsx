/** A change that says first what it will do. */
import { CaucusError } from "@caucus/client";
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { Failure } from "./blocks.tsx";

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

interface ConfirmProps {
  /** Of both buttons. */
  readonly label: string;
  readonly question: string;
  readonly isGrave?: boolean;
  /** Why it can't be done; the dialog then only says so. */
  readonly obstacle?: string | undefined;
  readonly onOpen?: () => void;
  /** Is given the fields among the children. */
  readonly act: (fields: FormData) => Promise<unknown>;
  readonly children: ComponentChildren;
}

export function Confirm(props: ConfirmProps): VNode {
  const [isOpen, setOpen] = useState(false);
  const open = (): void => {
    props.onOpen?.();
    setOpen(true);
  };
  return (
    <>
      <button type="button" class={props.isGrave ? "grave" : undefined} onClick={open}>
        {props.label}…
      </button>
      {isOpen && <Dialog {...props} close={() => setOpen(false)} />}
    </>
  );
}

function Dialog(props: ConfirmProps & { readonly close: () => void }): VNode {
  const { act, children, close, isGrave, label, obstacle, question } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const [id, { error, isBusy, run }] = [useId(), useAction()];
  useEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} onClose={close} aria-labelledby={id}>
      <form
        onSubmit={async (event) => {
          event.preventDefault();
          const fields = new FormData(event.currentTarget);
          if (await run(() => act(fields))) dialog.current?.close();
        }}
      >
        <h2 id={id}>{question}</h2>
        {obstacle === undefined ? children : <p class="notice warn">{obstacle}</p>}
        {error && <Failure error={error} />}
        <div class="actions">
          <button type="button" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          <button
            type="submit"
            class={isGrave ? "primary grave" : "primary"}
            disabled={isBusy || obstacle !== undefined}
          >
            {isBusy ? "Working…" : label}
          </button>
        </div>
      </form>
    </dialog>
  );
}
