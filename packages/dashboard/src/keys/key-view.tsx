/** One key: its value, its history, and what may be done to it. */
import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { Facts, Hint, Panel, Show } from "../parts/blocks.tsx";
import { Confirm, type Plan } from "../parts/confirm.tsx";
import { go, hrefOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { useMay } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { number, size } from "../parts/words.ts";
import { draftAt } from "./drafts.ts";
import { Editor } from "./editor.tsx";
import { Change, LostLock } from "./effects.tsx";
import { requireReplaced, type Version } from "./guarded-writes.ts";
import { DeletedHistory, History } from "./history.tsx";
import { currentOf, type OfKey, useKey } from "./use-key.ts";
import { Value } from "./value.tsx";
import { bestForm, FORMS } from "./value-forms.ts";

interface KeyViewProps {
  readonly name: string;
  readonly prefix: string;
  /** A form, `history` or `edit`. */
  readonly view: string | null;
}

export function KeyView(props: KeyViewProps): VNode {
  const { name: key, prefix, view } = props;
  const [mayWrite = false, mayDelete = false] = [
    useMay({ verb: "write", key }),
    useMay({ verb: "delete", key }),
  ];
  const live = useKey(key);
  const { current, isLocal } = live.value ?? {};
  // Its user can always get at a draft, if only to copy it.
  const hasDraft = draftAt({ user: useSession().user, isNew: false, name: key }) !== undefined;
  const isEditing = view === "edit" && (mayWrite || hasDraft);
  // The editor takes the focus with it, so the link that opened it gets it back.
  const edit = useRef<HTMLAnchorElement>(null);
  useEffect(() => {
    if (!isEditing && document.activeElement?.contains(edit.current)) edit.current?.focus();
  }, [isEditing]);
  const actions = live.value && !isEditing && (
    <>
      {mayWrite && (
        <a ref={edit} class="button" href={hrefOf("keys", { prefix, key, view: "edit" })}>
          {current ? "Edit" : "Create"}
        </a>
      )}
      {mayDelete && current && <Delete name={key} live={live} />}
    </>
  );
  return (
    <Panel
      title={<span class="code key-name">{visible(key)}</span>}
      actions={actions}
      isWanted={live.value !== undefined}
    >
      {isLocal && (
        <p class="notice warn own-failure" role="status">
          The cluster does not confirm this. It is from this node's copy, and may be old.
        </p>
      )}
      {isEditing && (live.value || hasDraft) ? (
        <Editor name={key} live={live} close={() => go("keys", { prefix, key })} />
      ) : (
        <Show live={live}>
          {() =>
            current ? (
              <Existing {...props} current={current} live={live} mayWrite={mayWrite} />
            ) : (
              <>
                <Hint>This key does not exist. It appears here when it is written.</Hint>
                {!isLocal && <DeletedHistory name={key} live={live} mayWrite={mayWrite} />}
              </>
            )
          }
        </Show>
      )}
    </Panel>
  );
}

function Existing(
  props: KeyViewProps & OfKey & { readonly current: Version; readonly mayWrite: boolean },
): VNode {
  const { current, live, mayWrite, name: key, prefix, view } = props;
  const { createRevision, flags, holder, lease, modRevision, value, version } = current;
  const form = FORMS.find((each) => each === view) ?? bestForm(value);
  const chosen = view === "history" ? view : form;
  const facts = {
    Version: number(version),
    Changed: `revision ${number(modRevision)}`,
    Created: `revision ${number(createRevision)}`,
    Size: size(value.length),
    Lease: lease && <a href={hrefOf("leases", { lease })}>{lease}</a>,
    "Held by session": holder && <a href={hrefOf("leases", { lease: holder })}>{holder}</a>,
    Flags: flags,
  };
  return (
    <>
      <Facts of={facts} />
      <nav class="tabs" aria-label="Views of the key">
        {[...FORMS, "history"].map((each) => (
          <a
            key={each}
            href={hrefOf("keys", { prefix, key, view: each })}
            aria-current={each === chosen ? "true" : undefined}
          >
            {each.charAt(0).toUpperCase() + each.slice(1)}
          </a>
        ))}
      </nav>
      {view === "history" ? (
        <History name={key} newest={current} live={live} mayWrite={mayWrite} />
      ) : (
        <Value label="Value" bytes={value} form={form} />
      )}
    </>
  );
}

function Delete({ live, name }: OfKey): VNode {
  const { client } = useSession();
  const plan = async (): Promise<Plan> => {
    const [shown, current] = [live.value?.current, await currentOf(live)];
    return {
      question: `Delete the key ${name}?`,
      obstacle: current ? undefined : "It has been deleted meanwhile.",
      body: current && (
        <>
          <p>
            <code>{visible(name)}</code> is deleted, unless it has changed since revision{" "}
            {number(current.modRevision)}. You can put it back while the history is kept.
          </p>
          <LostLock of={current} />
          {current.modRevision !== shown?.modRevision && (
            <>
              <p class="notice warn">It has changed since the page showed it.</p>
              <Change before={shown} version={current} />
            </>
          )}
        </>
      ),
      act: () => requireReplaced(client, name, current, undefined).then(live.refresh),
    };
  };
  return <Confirm label="Delete" isGrave plan={plan} />;
}
