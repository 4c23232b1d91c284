/** Text that was typed and not saved. It outlasts its editor, and the end of a token. */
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
}

const drafts = new Map<string, Draft>();

addEventListener("beforeunload", (event) => {
  if (hasDrafts()) event.preventDefault();
});

function idOf({ isNew, name, user }: DraftPlace): string {
  return JSON.stringify([user, isNew, name]);
}

export function draftAt(place: DraftPlace): Draft | undefined {
  return drafts.get(idOf(place));
}

export function keepDraft(draft: Draft): void {
  drafts.set(idOf(draft), draft);
}

export function forgetDraft(place: DraftPlace): void {
  drafts.delete(idOf(place));
}

export function draftsOf(user: string | undefined): readonly Draft[] {
  return [...drafts.values()].filter((draft) => draft.user === user);
}

export function hasDrafts(): boolean {
  return drafts.size > 0;
}
