/** The versions of a key, newest first, each with what it has changed. */
import type { Client, RevisionChanges } from "@caucus/client";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Hint, Show } from "../parts/blocks.tsx";
import { Confirm, type Plan } from "../parts/confirm.tsx";
import { useSession } from "../parts/session.ts";
import { every, noneIf, onChange, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { exactMoment, number, size } from "../parts/words.ts";
import { Change, planOverwrite } from "./effects.tsx";
import { requireReplaced, type Version } from "./guarded-writes.ts";
import { currentOf, type OfKey } from "./use-key.ts";

const PAGE_VERSIONS = 8;
const ONCE_MS = 3_600_000;

export const ENDINGS: Readonly<Partial<Record<RevisionChanges["changes"][0]["type"], string>>> = {
  delete: "Deleted",
  expired: "Expired with its lease",
  revoked: "Revoked with its lease",
};

interface HistoryProps extends OfKey {
  readonly newest: Version;
  readonly mayWrite: boolean;
}

export function History({ live: key, mayWrite, name, newest }: HistoryProps): VNode {
  const { client } = useSession();
  const current = key.value?.current;
  // It stays where it is while the key changes: nobody could read a list that moves.
  const [first, setFirst] = useState<Version>();
  const live = useLive(
    async (signal) => {
      // What the page has seen may be older than what its user has just saved.
      const from = first ?? (await client.bytes().get(name, { signal })) ?? newest;
      return await readVersions(client, name, from, signal);
    },
    every(ONCE_MS),
    [name, first?.modRevision],
  );
  return (
    <Show live={live}>
      {(versions) => (
        <div class="history">
          {(versions[0] as Version).modRevision < newest.modRevision && (
            <button type="button" onClick={() => setFirst(newest)}>
              Show the newest versions
            </button>
          )}
          {versions.slice(0, PAGE_VERSIONS).map((version, at) => (
            <article key={version.modRevision}>
              <header>
                <h3>Version {number(version.version)}</h3>
                <span class="faint">
                  revision {number(version.modRevision)} · {size(version.value.length)}
                  <MadeBy name={name} revision={version.modRevision} />
                  {version.modRevision === current?.modRevision && " · current"}
                </span>
                {mayWrite && version.modRevision !== current?.modRevision && (
                  <PutBack name={name} live={key} old={version} onDone={setFirst} />
                )}
              </header>
              <Change
                version={version}
                before={version.version > 1 ? versions[at + 1] : undefined}
              />
              {version.version === 1 && at + 1 < versions.length && (
                <Hint>The key had been deleted before this version.</Hint>
              )}
            </article>
          ))}
          {versions.length > PAGE_VERSIONS ? (
            <button type="button" onClick={() => setFirst(versions.at(-1) as Version)}>
              Show older versions
            </button>
          ) : (
            versions.at(-1)?.version !== 1 && (
              <Hint>
                Older versions are compacted. The retention of the cluster decides how much is kept.
              </Hint>
            )
          )}
        </div>
      )}
    </Show>
  );
}

/** The last version of a key that does not exist, as long as the history has its deletion. */
export function DeletedHistory(props: Omit<HistoryProps, "newest">): VNode {
  const { name } = props;
  const { client } = useSession();
  const load = async (signal: AbortSignal) => {
    const { revision } = await client.retention({ signal });
    const change = await lastOf(client.changes({ key: name }, { signal }));
    const before = change && { revision: change.revision - 1, signal };
    const last = before && (await client.bytes().get(name, before).catch(noneIf("compacted")));
    return { change, last, revision };
  };
  const live = useLive(load, (signal, shown) => onChange(client, { key: name })(signal, shown), [
    name,
  ]);
  return (
    <Show live={live}>
      {({ change, last }) =>
        change === undefined || last === undefined ? (
          <Hint>The history that the cluster keeps has no version of it.</Hint>
        ) : (
          <>
            <Hint>
              {ENDINGS[change.changes[0]?.type ?? "delete"]} at revision {number(change.revision)}
              <MadeBy name={name} revision={change.revision} />
            </Hint>
            <History key={change.revision} newest={last} {...props} />
          </>
        )
      }
    </Show>
  );
}

/** The time and the user of a change. Shows nothing if they are compacted. */
function MadeBy({
  name,
  revision,
}: {
  readonly name: string;
  readonly revision: number;
}): VNode {
  const { client } = useSession();
  const load = async (signal: AbortSignal): Promise<Partial<RevisionChanges>> =>
    (await lastOf(client.changes({ key: name }, { from: revision, until: revision, signal })).catch(
      noneIf("compacted"),
    )) ?? {};
  const { changes, timeMs, user } = useLive(load, every(ONCE_MS), [name, revision]).value ?? {};
  // The leader ends a lease that has expired, but nobody has asked for that.
  const isByUser = user !== undefined && changes?.[0]?.type !== 'expired';
  return (
    <>
      {timeMs !== undefined && ` · ${exactMoment(timeMs)}`}
      {isByUser && <> · by {visible(user)}</>}
    </>
  );
}

async function lastOf<Item>(items: AsyncIterable<Item>): Promise<Item | undefined> {
  let last: Item | undefined;
  for await (const item of items) last = item;
  return last;
}

interface PutBackProps extends OfKey {
  readonly old: Version;
  readonly onDone: (written: Version | undefined) => void;
}

function PutBack({ live, name, old, onDone }: PutBackProps): VNode {
  const { client } = useSession();
  const plan = async (): Promise<Plan> => {
    const current = await currentOf(live);
    const { content, effects } = await planOverwrite(client, current, old);
    return {
      question: `Put version ${old.version} of ${name} back?`,
      body: (
        <>
          <p>It is written as a new version, unless the key changes meanwhile.</p>
          {old.holder !== undefined && old.holder !== current?.holder && (
            <p class="notice warn">Who held the key as a lock is not put back.</p>
          )}
          {effects}
        </>
      ),
      async act() {
        await requireReplaced(client, name, current, content);
        onDone(await currentOf(live).catch(() => undefined));
      },
    };
  };
  return <Confirm label="Put back" plan={plan} />;
}

/** One more than a page, which is what the last one is compared with. */
async function readVersions(
  client: Client,
  key: string,
  first: Version,
  signal: AbortSignal,
): Promise<Version[]> {
  const { oldestRevision } = await client.retention({ signal });
  const versions = [first];
  for (let last = first; versions.length <= PAGE_VERSIONS && last.modRevision > oldestRevision; ) {
    // Before a first version, the key's last change was a deletion.
    const deletion = (): Promise<RevisionChanges | undefined> =>
      lastOf(client.changes({ key }, { until: last.modRevision - 1, signal })).catch(
        noneIf("compacted"),
      );
    const ended = last.version > 1 ? last.modRevision : (await deletion())?.revision;
    if (ended === undefined || ended <= oldestRevision) break;
    const before = await client.bytes().get(key, { revision: ended - 1, signal });
    if (before === undefined) break;
    versions.push(before);
    last = before;
  }
  return versions;
}
