/** Creates or changes a key. If that has changed meanwhile, it shows both versions. */
import { CaucusError } from "@caucus/client";
import type { VNode } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { Failure, Hint } from "../parts/blocks.tsx";
import { Confirm, type Plan, useAction } from "../parts/confirm.tsx";
import { useSession } from "../parts/session.ts";
import type { Live } from "../parts/use-live.ts";
import { number } from "../parts/words.ts";
import {
  type Draft,
  type DraftPlace,
  draftAt,
  editorAt,
  endDraft,
  forgetDraft,
  keepDraft,
  useOpenEditor,
} from "./drafts.ts";
import { replace, type Version } from "./guarded-writes.ts";
import type { KeyState } from "./use-key.ts";
import { Difference, Value } from "./value.tsx";
import { bestForm, bytesOf, editedAs, fieldTextOf, isHex, isJson, isSame } from "./value-forms.ts";

interface EditorProps {
  /** For a new key, only a suggestion. */
  readonly name: string;
  /** Undefined for a new key. */
  readonly live?: Live<KeyState>;
  /** With the key, if it was saved. */
  readonly close: (saved?: string) => void;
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

function useDraft({ close, live, name }: EditorProps) {
  const { client, user } = useSession();
  const place = { user, isNew: live === undefined, name };
  useOpenEditor(place, { close, live });
  const [resumed] = useState(() => draftAt(place));
  const [untouched, setUntouched] = useState(() => resumed ?? draftOf(place, live?.value?.current));
  const draft = draftAt(place) ?? untouched;
  const change = (part: Partial<Draft>): void => {
    const changed = { ...draft, ...part };
    (isTouched(changed) || changed.attempt?.kind === "sent" ? keepDraft : forgetDraft)(changed);
    setUntouched(changed);
  };
  const save = async (): Promise<void> => {
    const { attempt, isInDoubt = false, key, seen } = draft;
    const before = attempt?.kind === "conflict" ? attempt.stored : seen;
    try {
      const value = bytesOf(draft.form, draft.text);
      const content = { value, lease: before?.lease, flags: (before ?? seen)?.flags };
      change({ attempt: { kind: "sent" } });
      const outcome = await replace(client, key, before, content);
      if (outcome.kind === "conflict") {
        const stored = outcome.theirs;
        const isOwn = isInDoubt && stored && isSame(stored.value, value);
        if (!isOwn) return change({ attempt: { kind: "conflict", stored } });
      }
      // Or the editor would give way to the old value.
      await (editorAt(place)?.live ?? live)?.refresh();
      endDraft(place, key);
    } catch (thrown) {
      const error = CaucusError.from(thrown);
      change({
        attempt: { kind: "failed", error },
        isInDoubt: isInDoubt || error.outcome === "unknown",
      });
    }
  };
  return { change, draft, isResumed: resumed !== undefined, save };
}

export function Editor(props: EditorProps): VNode {
  const { change, draft, isResumed, save } = useDraft(props);
  const { attempt, form, isNew, key, seen, text } = draft;
  const [isBusy, conflict] = [attempt?.kind === "sent", attempt?.kind === "conflict" && attempt];
  const { error: refusal, run } = useAction();
  const error = refusal ?? (attempt?.kind === "failed" && attempt.error);
  const wasJson = useMemo(() => seen !== undefined && bestForm(seen.value) === "JSON", [seen]);
  const element = useRef<HTMLFormElement>(null);
  useLayoutEffect(
    () => element.current?.querySelector<HTMLElement>("input, textarea")?.focus(),
    [],
  );
  const now = props.live?.value;
  const hasChanged = !conflict && !isBusy && now && now.current?.modRevision !== seen?.modRevision;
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
            onInput={({ currentTarget }) =>
              change({ key: currentTarget.value, isInDoubt: false, attempt: undefined })
            }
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
        {!isBusy && <Leave draft={draft} />}
        <button type="submit" class="primary" disabled={isBusy}>
          {conflict ? (conflict.stored ? "Replace it with mine" : "Create it again") : "Save"}
        </button>
      </div>
    </form>
  );
}

function Leave({ draft }: { readonly draft: Draft }): VNode {
  const plan = (): Plan => ({
    question: `Discard your text for ${draft.key || "the new key"}?`,
    body: <p>What you have typed is lost. The key stays as it is stored.</p>,
    act: async () => endDraft(draft),
  });
  return draftAt(draft) ? (
    <Confirm label="Discard" isGrave plan={plan} />
  ) : (
    <button type="button" onClick={() => endDraft(draft)}>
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
}: {
  readonly draft: Draft;
  readonly stored: Version | undefined;
}): VNode {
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
