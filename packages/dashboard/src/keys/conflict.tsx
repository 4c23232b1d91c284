/** A text that was not saved, beside its key as that is now. */
import type { VNode } from "preact";
import { useEffect, useMemo, useRef } from "preact/hooks";
import { Facts, Hint, Show } from "../parts/blocks.tsx";
import { Confirm, type Plan } from "../parts/confirm.tsx";
import { useSession } from "../parts/session.ts";
import type { Live } from "../parts/use-live.ts";
import { number } from "../parts/words.ts";
import type { Draft } from "./drafts.ts";
import { planOverwrite } from "./effects.tsx";
import type { Content, Version } from "./guarded-writes.ts";
import { currentOf, type KeyState, useKey } from "./use-key.ts";
import { Difference, Value } from "./value.tsx";
import { bytesOf, isHex } from "./value-forms.ts";

interface ConflictProps {
  readonly draft: Draft;
  /** Undefined for a new key, which nothing follows yet. */
  readonly live: Live<KeyState> | undefined;
  /** Rejects unless the key is still `current`. */
  readonly overwrite: (current: Version | undefined, content: Content) => Promise<void>;
}

/** The lease and the flags are those that its user has opened, and never another writer's. */
export function contentOf({ form, seen, text }: Draft): Content {
  return { value: bytesOf(form, text), lease: seen?.lease, flags: seen?.flags };
}

export function Conflict(props: ConflictProps): VNode {
  const { live } = props;
  if (live === undefined) return <OfNewKey {...props} />;
  return (
    <Show live={live}>
      {({ current }) => <BothVersions {...props} live={live} stored={current} />}
    </Show>
  );
}

function OfNewKey(props: ConflictProps): VNode {
  return <Conflict {...props} live={useKey(props.draft.key)} />;
}

/** The page can't know who or what has changed the key. */
function whyUnsaved({ isInDoubt, seen }: Draft, stored: Version | undefined): string {
  if (stored === undefined) {
    return seen?.lease === undefined
      ? "the key has been deleted"
      : "the key has been deleted, or its lease has ended";
  }
  const cause =
    seen === undefined ? "this key exists already" : "the key has been written since you began";
  return isInDoubt ? `${cause}, perhaps by your own attempt that got no answer` : cause;
}

function BothVersions({
  draft,
  live,
  overwrite,
  stored,
}: ConflictProps & {
  readonly live: Live<KeyState>;
  readonly stored: Version | undefined;
}): VNode {
  const { client } = useSession();
  const { form, key, text } = draft;
  const yours = useMemo(
    () => (form === "hex" && !isHex(text) ? undefined : bytesOf(form, text)),
    [form, text],
  );
  const notice = useRef<HTMLDivElement>(null);
  useEffect(() => void notice.current?.scrollIntoView({ block: "nearest" }), []);
  const plan = async (): Promise<Plan> => {
    const current = await currentOf(live);
    const { content, effects } = await planOverwrite(client, current, contentOf(draft));
    return {
      question: current ? `Replace ${key} with your text?` : `Create ${key} with your text?`,
      body: (
        <>
          <p>
            Your text is written{current && ` over revision ${number(current.modRevision)}`}, unless
            the key changes meanwhile.
          </p>
          {effects}
        </>
      ),
      act: () => overwrite(current, content),
    };
  };
  return (
    <div class="conflict">
      <div ref={notice} class="notice warn">
        <p role="alert">Your text is not saved: {whyUnsaved(draft, stored)}.</p>
        <Confirm label={stored ? "Replace it with mine" : "Create it again"} isGrave plan={plan} />
      </div>
      <div class="halves">
        <div>
          <h3>Stored{stored && `, at revision ${number(stored.modRevision)}`}</h3>
          <Attached to={stored} />
          {stored ? (
            <Value label="The stored version" bytes={stored.value} />
          ) : (
            <Hint>The key does not exist.</Hint>
          )}
        </div>
        <div>
          <h3>Yours</h3>
          <Attached to={draft.seen} />
          {yours ? <Value label="Your version" bytes={yours} /> : <Hint>It is not hex yet.</Hint>}
        </div>
      </div>
      {stored && yours && <Difference before={stored.value} after={yours} />}
    </div>
  );
}

function Attached({ to }: { readonly to: Version | undefined }): VNode {
  return <Facts of={{ "Consul's flags": to?.flags, Lease: to?.lease }} />;
}
