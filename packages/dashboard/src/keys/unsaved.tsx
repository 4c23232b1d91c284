import type { VNode } from "preact";
import { hrefOf, placeOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { visible } from "../parts/visible.tsx";
import { type Draft, draftsOf, isOpen, useDrafts } from "./drafts.ts";

function labelOf({ attempt, isInDoubt, isNew, key }: Draft): string {
  const name = isNew ? `new key ${key}`.trimEnd() : key;
  if (attempt?.kind === "sent") return `${name} (being saved)`;
  if (isInDoubt) return `${name} (Save got no answer)`;
  return attempt ? `${name} (Save has failed)` : name;
}

/** Leads from every page back to the drafts. */
export function Unsaved(): VNode | null {
  useDrafts();
  const drafts = draftsOf(useSession().user).filter((draft) => !isOpen(draft));
  if (drafts.length === 0) return null;
  return (
    <p class="notice warn links" role="status">
      Unsaved text:
      {drafts.map((draft) => {
        const { isNew, name } = draft;
        const place = isNew ? { prefix: name, view: "new" } : { ...placeOf(name), view: "edit" };
        return (
          <a key={`${isNew} ${name}`} href={hrefOf("keys", place)}>
            {visible(labelOf(draft))}
          </a>
        );
      })}
    </p>
  );
}
