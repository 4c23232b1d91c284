/** A key whose name is no text. Of all routes, only a transaction can name it. */
import type { VNode } from "preact";
import { Facts, Hint, Panel, Show } from "../parts/blocks.tsx";
import { Confirm, type Plan } from "../parts/confirm.tsx";
import { useSession } from "../parts/session.ts";
import { every, useLive, useMay } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { number, size } from "../parts/words.ts";
import { LostLock } from "./effects.tsx";
import { changedMeanwhile } from "./guarded-writes.ts";
import { Value } from "./value.tsx";

const EVERY_MS = 2_000;

export function BinaryKey({
  base64,
  prefix,
}: {
  readonly base64: string;
  readonly prefix: string;
}): VNode {
  const keys = useSession().client.bytes();
  const mayDelete = useMay({ verb: "delete", prefix });
  const named = { key: base64, key_encoding: "base64" } as const;
  const live = useLive(
    async (signal) => {
      const read = keys.transaction({ success: [{ op: "get", ...named }] });
      return { found: (await read.commit({ signal })).results[0]?.records[0] };
    },
    every(EVERY_MS),
    [base64],
  );
  const found = live.value?.found;
  const plan = (): Plan => ({
    question: `Delete the key that is ${base64} in base64?`,
    body: (
      <>
        <p>It is deleted, unless it changes meanwhile. The dashboard can't put it back.</p>
        {found && <LostLock of={found} />}
      </>
    ),
    async act() {
      const conditions = [{ ...named, mod_revision: found?.modRevision ?? 0 }];
      const guarded = keys.transaction({ conditions, success: [{ op: "delete", ...named }] });
      if (!(await guarded.commit()).succeeded) throw changedMeanwhile();
      await live.refresh();
    },
  });
  return (
    <Panel
      title={<span class="code key-name">In base64: {visible(base64)}</span>}
      actions={found && mayDelete && <Confirm label="Delete" isGrave plan={plan} />}
      isWanted={live.value !== undefined}
    >
      <Show live={live}>
        {() =>
          found === undefined ? (
            <Hint>This key does not exist.</Hint>
          ) : (
            <>
              <Facts
                of={{
                  Version: number(found.version),
                  Changed: `revision ${number(found.modRevision)}`,
                  Size: size(found.value.length),
                }}
              />
              <Value label="Value" bytes={found.value} />
            </>
          )
        }
      </Show>
    </Panel>
  );
}
