import type { VNode } from "preact";
import { Hint, Show } from "../parts/blocks.tsx";
import { hrefOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";

const EVERY_MS = 30_000;

/** Where a token that may not read this prefix can go instead. */
export function ReadableKeys({ prefix: refused }: { readonly prefix: string }): VNode {
  const { client } = useSession();
  const live = useLive((signal) => client.auth.whoami({ signal }), every(EVERY_MS), []);
  return (
    <Show live={live}>
      {({ readable = [] }) => (
        <>
          <Hint>
            {readable.length === 0
              ? "This token may not read any keys."
              : `This token may not read all keys${refused && " with this prefix"}. It may read these:`}
          </Hint>
          <ul aria-label="Keys that this token may read">
            {readable.map(({ from = "", key, prefix, to }) => (
              <li key={key ?? prefix ?? from}>
                <a
                  class="row"
                  href={hrefOf("keys", key === undefined ? { prefix: prefix ?? from } : { key })}
                >
                  <span class="name code">{visible(key ?? prefix ?? from)}</span>
                  <span class="faint">
                    {key !== undefined && "this key"}
                    {prefix !== undefined && "prefix"}
                    {(key ?? prefix) === undefined && (
                      <>from here {to === undefined ? "on" : <>to before {visible(to)}</>}</>
                    )}
                  </span>
                </a>
              </li>
            ))}
          </ul>
        </>
      )}
    </Show>
  );
}
