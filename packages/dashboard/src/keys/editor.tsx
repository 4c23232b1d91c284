/** Creates or changes a key. If somebody else was quicker, it shows both versions. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Failure, Hint } from "../parts/blocks.tsx";
import { useAction } from "../parts/confirm.tsx";
import { useSession } from "../parts/session.ts";
import { number } from "../parts/words.ts";
import { replace, type Version } from "./guarded-writes.ts";
import { Difference, Value } from "./value.tsx";
import { bytesOf, editedAs, shownAs } from "./value-forms.ts";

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

const NOTHING = new Uint8Array(0);

export function Editor({ close, isNew, name, seen: given }: EditorProps): VNode {
  const { client } = useSession();
  const { error, isBusy, run } = useAction();
  // The page goes on following the key, but what is saved must answer to what was seen.
  const [seen] = useState(given);
  const [key, setKey] = useState(name);
  const [form, setForm] = useState(() => editedAs(seen?.value ?? NOTHING));
  const [text, setText] = useState(() => shownAs(form, seen?.value ?? NOTHING) ?? "");
  const [lastConflict, setConflict] = useState<Conflict>();
  const conflict = lastConflict?.key === key ? lastConflict : undefined;
  const save = async (): Promise<void> => {
    const yours = bytesOf(form, text);
    const outcome = await replace(client, key, conflict ? conflict.theirs : seen, yours);
    if (outcome.kind === "done") close(key);
    else setConflict({ key, theirs: outcome.theirs, yours });
  };
  return (
    <form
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
            onInput={({ currentTarget }) => setKey(currentTarget.value)}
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
          onInput={({ currentTarget }) => setText(currentTarget.value)}
          spellcheck={false}
        />
      </label>
      {conflict && <BothVersions {...conflict} />}
      {error && <Failure error={error} />}
      <div class="actions">
        <label class="inline">
          <input
            type="checkbox"
            checked={form === "hex"}
            onChange={({ currentTarget }) => setForm(currentTarget.checked ? "hex" : "text")}
          />
          These are bytes in hex
        </label>
        <button type="button" onClick={() => close()}>
          {conflict ? "Keep theirs" : "Cancel"}
        </button>
        <button type="submit" class="primary" disabled={isBusy}>
          {conflict ? "Replace theirs with mine" : "Save"}
        </button>
      </div>
    </form>
  );
}

function BothVersions({ theirs, yours }: Conflict): VNode {
  return (
    <div class="conflict">
      <p class="notice warn" role="alert">
        Nothing was saved: somebody else has {theirs ? "written" : "deleted"} this key.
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
