/** Deletes all keys with a prefix, after saying how many they are. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Confirm, useAction } from "../parts/confirm.tsx";
import { useSession } from "../parts/session.ts";
import { visible } from "../parts/visible.tsx";
import { counted, sentence } from "../parts/words.ts";
import { type Census, countKeys, deleteCounted } from "./guarded-writes.ts";

export function DeletePrefix({ prefix }: { readonly prefix: string }): VNode {
  const { client } = useSession();
  const [census, setCensus] = useState<Census>();
  const { error, isBusy, run } = useAction();
  const obstacle = (): string | undefined => {
    if (isBusy) return "Counting the keys…";
    if (error !== undefined) return `The keys could not be counted. ${sentence(error.message)}`;
    return census?.count ? undefined : "No key begins with this.";
  };
  return (
    <Confirm
      label="Delete all"
      question="Delete all keys with this prefix?"
      isGrave
      obstacle={obstacle()}
      onOpen={() => void run(() => countKeys(client, prefix).then(setCensus))}
      act={() => deleteCounted(client, census as Census)}
    >
      <p>
        This deletes <strong>{counted(census?.count ?? 0, "key")}</strong>: all that begin with{" "}
        <code>{visible(prefix)}</code>, in the folders below too. The dashboard can't put them back.
      </p>
    </Confirm>
  );
}
