/** Deletes all keys with a prefix, after saying how many they are. */
import type { VNode } from "preact";
import { Confirm, type Plan } from "../parts/confirm.tsx";
import { useSession } from "../parts/session.ts";
import { visible } from "../parts/visible.tsx";
import { counted } from "../parts/words.ts";
import { countKeys, deleteCounted } from "./guarded-writes.ts";

export function DeletePrefix({ prefix }: { readonly prefix: string }): VNode {
  const { client } = useSession();
  const plan = async (): Promise<Plan> => {
    const census = await countKeys(client, prefix);
    return {
      question: `Delete all keys that begin with ${prefix}?`,
      obstacle: census.count === 0 ? "No key begins with this." : undefined,
      body: (
        <p>
          This deletes <strong>{counted(census.count, "key")}</strong>: all that begin with{" "}
          <code>{visible(prefix)}</code>, in the folders below too. The dashboard can put them back
          only one by one.
        </p>
      ),
      act: () => deleteCounted(client, census),
    };
  };
  return <Confirm label="Delete all" isGrave plan={plan} />;
}
