/** Creates or changes a key. If that has changed meanwhile, it shows both versions. */
import { CaucusError } from "@caucus/client";
import type { VNode } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { Failure, Hint } from "../parts/blocks.tsx";
import { Confirm, type Plan, useAction } from "../parts/confirm.tsx";
import { useSession } from "../parts/session.ts";
import { number } from "../parts/words.ts";
import { type Draft, type DraftPlace, draftAt, forgetDraft, keepDraft } from "./drafts.ts";
import { replace, type Version } from "./guarded-writes.ts";
import { Difference, Value } from "./value.tsx";
import { bestForm, bytesOf, editedAs, fieldTextOf, isHex, isJson, isSame } from "./value-forms.ts";

interface EditorProps {
  /** For a new key, only a suggestion. */
  readonly name: string;
  readonly isNew?: boolean;
  /** The key as it is now. */
  readonly current?: Version | undefined;
  /** The editor stays until this resolves, so that it does not give way to the old value. */
  readonly onSaved?: () => Promise<void>;
  /** With the key, if it was saved. */
  readonly close: (saved?: string) => void;
}

interface Conflict {
  readonly key: string;
  readonly stored: Version | undefined;
}

const NOTHING = new Uint8Array(0);

function draftOf(place: DraftPlace, seen: Version | undefined): Draft {
  const form = editedAs(seen?.value ?? NOTHING);
  return { ...place, key: place.name, seen, form, text: fieldTextOf(form, seen?.value ?? NOTHING) };
}

function isTouched({ form, key, name, seen, text }: Draft): boolean {
  return key !== name || text !== fieldTextOf(form, seen?.value ?? NOTHING);
}

/** @throws CaucusError if a text field would not keep these bytes. */
function inOtherForm({ form, text }: Draft): Pick<Draft, "form" | "text"> {
  const bytes = bytesOf(form, text);
  const other = form === "hex" ? editedAs(bytes) : "hex";
  if (other === form) throw new CaucusError("invalid_argument", "only hex can show these bytes");
  return { form: other, text: fieldTextOf(other, bytes) };
}

function useDraft({ close, current, isNew = false, name, onSaved }: EditorProps) {
  const { client, user } = useSession();
  const [resumed] = useState(() => draftAt({ user, isNew, name }));
  const [draft, setDraft] = useState(() => resumed ?? draftOf({ user, isNew, name }, current));
  const [lastConflict, setConflict] = useState<Conflict>();
  const form = useRef<HTMLFormElement>(null);
  const conflict = lastConflict?.key === draft.key ? lastConflict : undefined;
  const change = (part: Partial<Draft>): void => {
    const changed = { ...draft, ...part };
    (isTouched(changed) ? keepDraft : forgetDraft)(changed);
    setDraft(changed);
  };
  const end = (saved?: string): void => {
    if (draftAt(draft) === draft) forgetDraft(draft);
    // An answer that comes late must not take the user from another view.
    if (form.current?.isConnected) close(saved);
  };
  const save = async (): Promise<void> => {
    const { key, seen } = draft;
    const before = conflict ? conflict.stored : seen;
    const value = bytesOf(draft.form, draft.text);
    const content = { value, lease: before?.lease, flags: (before ?? seen)?.flags };
    const outcome = await replace(client, key, before, content).catch((thrown: unknown) => {
      if (CaucusError.from(thrown).outcome === "unknown") change({ isInDoubt: true });
      throw thrown;
    });
    if (outcome.kind === "conflict") {
      const stored = outcome.theirs;
      const isOwn = draft.isInDoubt && stored && isSame(stored.value, value);
      if (!isOwn) return setConflict({ key, stored });
    }
    await onSaved?.();
    end(key);
  };
  return { change, conflict, draft, element: form, end, isResumed: resumed !== undefined, save };
}

export function Editor(props: EditorProps): VNode {
  const { change, conflict, draft, element, end, isResumed, save } = useDraft(props);
  const { form, isNew, key, seen, text } = draft;
  const { error, isBusy, run } = useAction();
  const wasJson = useMemo(() => seen !== undefined && bestForm(seen.value) === "JSON", [seen]);
  useEffect(() => element.current?.querySelector<HTMLElement>("input, textarea")?.focus(), []);
  const hasChanged = !conflict && !isBusy && props.current?.modRevision !== seen?.modRevision;
  return (
    <form
      ref={element}
      class="editor"
      onSubmit={(event) => {
        event.preventDefault();
        void run(save);
      }}
    >
      {isResumed && <p class="notice warn">This is your unsaved text, and not what is stored.</p>}
      {isNew && (
        <label>
          Key
          <input
            class="code"
            value={key}
            onInput={({ currentTarget }) => change({ key: currentTarget.value, isInDoubt: false })}
            readOnly={isBusy}
            required
            spellcheck={false}
          />
        </label>
      )}
      <label>
        Value
        <textarea
          rows={conflict ? 6 : 14}
          value={text}
          onInput={({ currentTarget }) => change({ text: currentTarget.value })}
          readOnly={isBusy}
          spellcheck={false}
        />
      </label>
      {form === "crlf" && <p class="faint">Lines end in CRLF, and are saved so.</p>}
      {wasJson && form !== "hex" && !isJson(text) && (
        <p class="notice warn">The value was JSON, and this is not.</p>
      )}
      {hasChanged && (
        <p class="notice warn" role="status">
          The key has changed since you began. Save shows you both versions first.
        </p>
      )}
      {conflict && <BothVersions draft={draft} stored={conflict.stored} />}
      {error && <Failure error={error} />}
      <div class="actions">
        <label class="inline">
          <input
            type="checkbox"
            checked={form === "hex"}
            disabled={isBusy}
            onChange={() => void run(async () => change(inOtherForm(draft)))}
          />
          Edit as hex
        </label>
        {!isBusy && <Leave draft={draft} end={end} />}
        <button type="submit" class="primary" disabled={isBusy}>
          {conflict ? (conflict.stored ? "Replace it with mine" : "Create it again") : "Save"}
        </button>
      </div>
    </form>
  );
}

function Leave({ draft, end }: { readonly draft: Draft; readonly end: () => void }): VNode {
  const plan = (): Plan => ({
    question: `Discard your text for ${draft.key || "the new key"}?`,
    body: <p>What you have typed is lost. The key stays as it is stored.</p>,
    act: async () => end(),
  });
  return draftAt(draft) ? (
    <Confirm label="Discard" isGrave plan={plan} />
  ) : (
    <button type="button" onClick={() => end()}>
      Cancel
    </button>
  );
}

/** The page can't know who or what has changed the key. */
function whyUnsaved({ isInDoubt, seen }: Draft, stored: Version | undefined): string {
  if (stored === undefined) {
    return seen?.lease === undefined
      ? "the key has been deleted"
      : "the key has been deleted, or its lease has ended. A new one has no lease, and does not expire";
  }
  const cause =
    seen === undefined ? "this key exists already" : "the key has been written since you began";
  return isInDoubt ? `${cause}, perhaps by your own attempt that got no answer` : cause;
}

function BothVersions({
  draft,
  stored,
}: Pick<Conflict, "stored"> & { readonly draft: Draft }): VNode {
  const { form, text } = draft;
  const yours = useMemo(
    () => (form === "hex" && !isHex(text) ? undefined : bytesOf(form, text)),
    [form, text],
  );
  return (
    <div class="conflict">
      <p class="notice warn" role="alert">
        Your text is not saved: {whyUnsaved(draft, stored)}.
      </p>
      <div class="halves">
        <div>
          <h3>Stored{stored && `, at revision ${number(stored.modRevision)}`}</h3>
          {stored ? (
            <Value label="The stored version" bytes={stored.value} />
          ) : (
            <Hint>The key does not exist.</Hint>
          )}
        </div>
        <div>
          <h3>Yours</h3>
          {yours ? <Value label="Your version" bytes={yours} /> : <Hint>It is not hex yet.</Hint>}
        </div>
      </div>
      {stored && yours && <Difference before={stored.value} after={yours} />}
    </div>
  );
}
