/** Creates or changes a key. If that has changed meanwhile, it shows both versions. */
import { CaucusError } from "@caucus/client";
import type { VNode } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { Failure } from "../parts/blocks.tsx";
import { Confirm, type Plan, useAction } from "../parts/confirm.tsx";
import { useSession } from "../parts/session.ts";
import type { Live } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { Conflict, contentOf } from "./conflict.tsx";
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
import { type Content, changedMeanwhile, replace, type Version } from "./guarded-writes.ts";
import type { KeyState } from "./use-key.ts";
import { bestForm, bytesOf, editedAs, fieldTextOf, isJson, isSame } from "./value-forms.ts";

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
  /** Resolves with false after a conflict. The draft keeps the outcome, since its editor may be left. */
  const write = async (over: Version | undefined, content: Content): Promise<boolean> => {
    const { isInDoubt = false, key } = draftAt(place) ?? draft;
    // Sign out discards the draft, and a late answer must not bring it back.
    const settle = (part: Partial<Draft>): void => draftAt(place) && change(part);
    const isOwn = async (): Promise<boolean> => {
      const stored = await client.bytes().get(key);
      return stored !== undefined && isSame(stored.value, content.value);
    };
    try {
      change({ attempt: { kind: "sent" }, isInDoubt });
      const isSaved = (await replace(client, key, over, content)) || (isInDoubt && (await isOwn()));
      // Or what follows would show the old value.
      await (editorAt(place)?.live ?? live)?.refresh();
      if (isSaved) endDraft(place, key);
      else settle({ attempt: { kind: "conflict" }, isInDoubt });
      return isSaved;
    } catch (thrown) {
      const error = CaucusError.from(thrown);
      settle({
        attempt: { kind: "failed", error },
        isInDoubt: isInDoubt || error.outcome === "unknown",
      });
      throw error;
    }
  };
  return { change, draft, isResumed: resumed !== undefined, write };
}

export function Editor(props: EditorProps): VNode {
  const { change, draft, isResumed, write } = useDraft(props);
  const { attempt, form, isNew, seen, text } = draft;
  const [isBusy, isConflict] = [attempt?.kind === "sent", attempt?.kind === "conflict"];
  const { error: refusal, run } = useAction();
  const error = refusal ?? (attempt?.kind === "failed" && attempt.error);
  const wasJson = useMemo(() => seen !== undefined && bestForm(seen.value) === "JSON", [seen]);
  const element = useRef<HTMLFormElement>(null);
  useLayoutEffect(
    () => element.current?.querySelector<HTMLElement>("input, textarea")?.focus(),
    [],
  );
  const now = props.live?.value;
  const hasChanged =
    !isConflict && !isBusy && now && now.current?.modRevision !== seen?.modRevision;
  // The draft has the failure, and shows it for as long as it applies.
  const save = async (): Promise<unknown> => write(seen, contentOf(draft)).catch(() => {});
  const overwrite = async (current: Version | undefined, content: Content): Promise<void> => {
    if (!(await write(current, content))) throw changedMeanwhile();
  };
  return (
    <form
      ref={element}
      class="editor"
      onSubmit={(event) => {
        event.preventDefault();
        if (!isBusy && !isConflict) void run(save);
      }}
    >
      {isResumed && <p class="notice warn">This is your unsaved text, and not what is stored.</p>}
      {isNew && <KeyField draft={draft} change={change} />}
      <label>
        Value
        <textarea
          rows={14}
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
        <button type="submit" class="primary" aria-disabled={isBusy || isConflict}>
          Save
        </button>
      </div>
      {error && <Failure error={error} />}
      {hasChanged && (
        <p class="notice warn" role="status">
          The key has changed since you began. Save shows you both versions first.
        </p>
      )}
      {isConflict && <Conflict draft={draft} live={props.live} overwrite={overwrite} />}
    </form>
  );
}

function KeyField({
  change,
  draft: { attempt, key, name },
}: Pick<ReturnType<typeof useDraft>, "change" | "draft">): VNode {
  // A field drops line breaks, so the folders that have one stand before it.
  const [fixed = ""] = /^.*[\r\n][^/]*\/?/s.exec(name) ?? [];
  return (
    <label>
      Key
      <span class="key-field code">
        {fixed && <span>{visible(fixed)}</span>}
        <input
          class="code"
          value={key.slice(fixed.length)}
          onInput={({ currentTarget }) =>
            change({ key: fixed + currentTarget.value, isInDoubt: false, attempt: undefined })
          }
          readOnly={attempt?.kind === "sent"}
          required={fixed === ""}
          spellcheck={false}
        />
      </span>
    </label>
  );
}

function Leave({ draft }: { readonly draft: Draft }): VNode {
  const plan = (): Plan => ({
    question: `Discard your text for ${draft.key || "the new key"}?`,
    body: draft.isInDoubt ? (
      <p>
        A Save got no answer, and may have stored your text. This does not undo that: it only closes
        the editor, and the key stays as it is stored.
      </p>
    ) : (
      <p>What you have typed is lost. The key stays as it is stored.</p>
    ),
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
