import type { Client } from "@caucus/client";
import type { VNode } from "preact";
import { Facts, Show } from "../parts/blocks.tsx";
import { Confirm, type Plan } from "../parts/confirm.tsx";
import { PATIENTLY, useSession } from "../parts/session.ts";
import { every, useLive } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { duration, moment, sentence, size } from "../parts/words.ts";

const EVERY_MS = 10_000;
/** The browser needs the link until it has begun to save the file. */
const LINK_MS = 60_000;

export function Backups(): VNode {
  const { client, has } = useSession();
  const live = useLive(
    async (signal) => has("cluster:view") && (await client.backupStatus({ signal })),
    every(EVERY_MS),
    [],
  );
  const plan = (): Plan => ({
    question: "Download a backup?",
    body: (
      <>
        <p>
          The file has every key, service and permission as of now, and is not encrypted. The
          cluster goes on meanwhile, and survives as many failures as before.
        </p>
        <p>
          This page collects all of it before the browser saves it, and stops if you sign out. For
          gigabytes, use <code>caucus backup FILE</code>.
        </p>
      </>
    ),
    act: () => download(client).then(live.refresh),
  });
  const when = (atMs: number): string => (atMs === 0 ? "never" : moment(atMs));
  return (
    <>
      <Show live={live}>
        {(status) =>
          status && (
            <>
              <Facts
                of={{
                  Schedule:
                    status.everyMs === 0
                      ? "none; --backup-dir sets one"
                      : `every ${duration(status.everyMs)}`,
                  "Last scheduled": `${when(status.succeededAtMs)}${status.bytes > 0 ? `, ${size(status.bytes)} on node ${status.nodeId}` : ""}`,
                  "Last download": when(status.downloadedAtMs),
                }}
              />
              {status.error && (
                <p class="notice bad">
                  The last scheduled backup has failed. {visible(sentence(status.error))}
                </p>
              )}
            </>
          )
        }
      </Show>
      <div class="actions start">
        <Confirm label="Download a backup" plan={plan} />
      </div>
    </>
  );
}

/** A plain link could not carry the token, and would save half a backup as if it were whole. */
async function download(client: Client): Promise<void> {
  const parts: Blob[] = [];
  for await (const bytes of client.backup(PATIENTLY))
    parts.push(new Blob([bytes as Uint8Array<ArrayBuffer>]));
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(parts));
  link.download = `caucus-${new Date().toISOString().replace(/[-:]|\.\d+/g, "")}.backup`;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), LINK_MS);
}
