import type { VNode } from "preact";
import { Hint, Name } from "../parts/blocks.tsx";
import { hrefOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { visible } from "../parts/visible.tsx";

interface ReadableKeysProps {
  readonly prefix: string;
  /** The page Load knows only prefixes. */
  readonly page: "keys" | "load";
}

/** Where a token that may not read this prefix can go instead. */
export function ReadableKeys({ page, prefix: refused }: ReadableKeysProps): VNode {
  const readable = useSession().readable.filter(
    ({ prefix }) => page === "keys" || prefix !== undefined,
  );
  return (
    <>
      <Hint>
        {readable.length === 0
          ? `This token may not read any ${page === "keys" ? "keys" : "prefix"}.`
          : `This token may not read all keys${refused && " with this prefix"}. It may read these:`}
      </Hint>
      <ul aria-label="Keys that this token may read">
        {readable.map(({ from = "", key, prefix, to }) => (
          <li key={key ?? prefix ?? from}>
            <a
              class="row"
              href={hrefOf(page, key === undefined ? { prefix: prefix ?? from } : { key })}
            >
              <Name isCode text={key ?? prefix ?? from} />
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
  );
}
