/** Creates or changes a key. If somebody else was quicker, it shows both versions. */
import { CaucusError } from "@caucus/client";
import type { VNode } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { Failure, Hint } from "../parts/blocks.tsx";
import { useAction } from "../parts/confirm.tsx";
import { type Session, useSession } from "../parts/session.ts";
import { number } from "../parts/words.ts";
import { replace, type Version } from "./guarded-writes.ts";
import { Difference, Value } from "./value.tsx";
import {
  bestForm,
  bytesOf,
  type EditedForm,
  editedAs,
  fieldTextOf,
  isJson,
} from "./value-forms.ts";

interface EditorProps {
  readonly name: string;
  /** Whether the name is only a suggestion. */
  readonly isNew?: boolean;
  /** The key as it was when the editing began. */
  readonly seen: Version | undefined;
  /** With the key, if it was saved. */
  readonly close: (saved?: string) => void;
}

interface Conflict {
  readonly key: string;
  readonly theirs: Version | undefined;
  readonly yours: Uint8Array;
}

interface Draft {
  /** Of the editor in which it was begun. */
  readonly name: string;
  readonly key: string;
  /** The page goes on following the key, but what is saved must answer to what was seen. */
  readonly seen: Version | undefined;
  readonly form: EditedForm;
  readonly text: string;
}

const NOTHING = new Uint8Array(0);

/** The last one that was left without saving or cancelling. */
const unsaved = new WeakMap<Session, Draft>();

function draftOf(name: string, seen: Version | undefined): Draft {
  const form = editedAs(seen?.value ?? NOTHING);
  return { name, key: name, seen, form, text: fieldTextOf(form, seen?.value ?? NOTHING) };
}

/** @throws CaucusError if a text field would not keep these bytes. */
function inOtherForm({ form, text }: Draft): Pick<Draft, "form" | "text"> {
  const bytes = bytesOf(form, text);
  const other = form === "hex" ? editedAs(bytes) : "hex";
  if (other === form) throw new CaucusError("invalid_argument", "only hex can show these bytes");
  return { form: other, text: fieldTextOf(other, bytes) };
}

export function Editor({ close, isNew, name, seen: given }: EditorProps): VNode {
  const session = useSession();
  const { error, isBusy, run } = useAction();
  const [draft, setDraft] = useState(() => {
    const left = unsaved.get(session);
    return left?.name === name ? left : draftOf(name, given);
  });
  const { form, key, seen, text } = draft;
  const change = (part: Partial<Draft>): void => {
    unsaved.set(session, { ...draft, ...part });
    setDraft({ ...draft, ...part });
  };
  const end = (saved?: string): void => {
    unsaved.delete(session);
    close(saved);
  };
  const [lastConflict, setConflict] = useState<Conflict>();
  const conflict = lastConflict?.key === key ? lastConflict : undefined;
  const save = async (): Promise<void> => {
    const yours = bytesOf(form, text);
    const outcome = await replace(session.client, key, conflict ? conflict.theirs : seen, yours);
    if (outcome.kind === "done") end(key);
    else setConflict({ key, theirs: outcome.theirs, yours });
  };
  const wasJson = useMemo(() => seen !== undefined && bestForm(seen.value) === "JSON", [seen]);
  const element = useRef<HTMLFormElement>(null);
  useEffect(() => element.current?.querySelector<HTMLElement>("input, textarea")?.focus(), []);
  return (
    <form
      ref={element}
      class="editor"
      onSubmit={(event) => {
        event.preventDefault();
        void run(save);
      }}
    >
      {isNew && (
        <label>
          Key
          <input
            class="code"
            value={key}
            onInput={({ currentTarget }) => change({ key: currentTarget.value })}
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
          spellcheck={false}
        />
      </label>
      {form === "crlf" && <p class="faint">Lines end in CRLF, and are saved so.</p>}
      {wasJson && form !== "hex" && !isJson(text) && (
        <p class="notice warn">The value was JSON, and this is not.</p>
      )}
      {conflict && <BothVersions {...conflict} isNew={seen === undefined} />}
      {error && <Failure error={error} />}
      <div class="actions">
        <label class="inline">
          <input
            type="checkbox"
            checked={form === "hex"}
            onChange={() => void run(async () => change(inOtherForm(draft)))}
          />
          Edit as hex
        </label>
        <button type="button" onClick={() => end()}>
          {conflict ? "Keep theirs" : "Cancel"}
        </button>
        <button type="submit" class="primary" disabled={isBusy}>
          {conflict ? "Replace theirs with mine" : "Save"}
        </button>
      </div>
    </form>
  );
}

function BothVersions({ isNew, theirs, yours }: Conflict & { readonly isNew: boolean }): VNode {
  const other = `somebody else has ${theirs ? "written" : "deleted"} this key`;
  return (
    <div class="conflict">
      <p class="notice warn" role="alert">
        Nothing was saved: {isNew && theirs ? "this key exists already" : other}.
      </p>
      <div class="halves">
        <div>
          <h3>Theirs{theirs && `, of revision ${number(theirs.modRevision)}`}</h3>
          {theirs ? (
            <Value label="Their version" bytes={theirs.value} />
          ) : (
            <Hint>The key does not exist.</Hint>
          )}
        </div>
        <div>
          <h3>Yours</h3>
          <Value label="Your version" bytes={yours} />
        </div>
      </div>
      {theirs && <Difference before={theirs.value} after={yours} />}
    </div>
  );
}
