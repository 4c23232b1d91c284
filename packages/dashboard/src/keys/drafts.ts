/** Text that was typed and not saved. It outlasts its editor, and the end of a token. */
import type { CaucusError } from "@caucus/client";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Live } from "../parts/use-live.ts";
import type { Version } from "./guarded-writes.ts";
import type { EditedForm } from "./value-forms.ts";

/** A draft is offered again only to its user, in the editor in which it was begun. */
export interface DraftPlace {
  readonly user: string | undefined;
  readonly isNew: boolean;
  /** The key, or the prefix below which a new one was begun. */
  readonly name: string;
}

export interface Draft extends DraftPlace {
  readonly key: string;
  /** The page goes on following the key, but what is saved must answer to what was seen. */
  readonly seen: Version | undefined;
  readonly form: EditedForm;
  readonly text: string;
  /** Whether it was sent, and no answer came. */
  readonly isInDoubt?: boolean;
  /** Of the last Save, whose answer may come after its editor was left. */
  readonly attempt?: Attempt | undefined;
}

type Attempt =
  | { readonly kind: "sent" }
  | { readonly kind: "failed"; readonly error: CaucusError }
  | { readonly kind: "conflict" };

interface OpenEditor {
  readonly live?: Pick<Live<unknown>, "refresh"> | undefined;
  readonly close: (saved?: string) => void;
}

const drafts = new Map<string, Draft>();
const listeners = new Set<() => void>();
/** The editor that is on the screen. */
let editor: { readonly id: string; readonly latest: { readonly current: OpenEditor } } | undefined;

addEventListener("beforeunload", (event) => {
  if (hasDrafts()) event.preventDefault();
});

function idOf({ isNew, name, user }: DraftPlace): string {
  return JSON.stringify([user, isNew, name]);
}

function tell(): void {
  for (const listener of listeners) listener();
}

/** Renders again whenever a draft changes, or an editor opens or closes. */
export function useDrafts(): void {
  const [, setRound] = useState(0);
  useLayoutEffect(() => {
    const listener = (): void => setRound((last) => last + 1);
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }, []);
}

export function useOpenEditor(place: DraftPlace, own: OpenEditor): void {
  useDrafts();
  const latest = useRef(own);
  latest.current = own;
  useLayoutEffect(() => {
    editor = { id: idOf(place), latest };
    tell();
    return () => {
      editor = undefined;
      tell();
    };
  }, []);
}

export function draftAt(place: DraftPlace): Draft | undefined {
  return drafts.get(idOf(place));
}

export function keepDraft(draft: Draft): void {
  drafts.set(idOf(draft), draft);
  tell();
}

export function forgetDraft(place: DraftPlace): void {
  drafts.delete(idOf(place));
  tell();
}

/** Also closes its editor, but an answer that comes late takes the user from no other view. */
export function endDraft(place: DraftPlace, saved?: string): void {
  forgetDraft(place);
  editorAt(place)?.close(saved);
}

/** It may be another one than that in which the draft was saved. */
export function editorAt(place: DraftPlace): OpenEditor | undefined {
  return isOpen(place) ? editor?.latest.current : undefined;
}

export function isOpen(place: DraftPlace): boolean {
  return editor?.id === idOf(place);
}

export function draftsOf(user: string | undefined): readonly Draft[] {
  return [...drafts.values()].filter((draft) => draft.user === user);
}

export function hasDrafts(): boolean {
  return drafts.size > 0;
}
