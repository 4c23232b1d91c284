import { CaucusError } from "@caucus/base";
import { type Holder, type LockView, readLockView } from "../answers/state-answers.ts";
import type { CallOptions } from "../client-config.ts";
import { followRevisions } from "../keys/follow-revisions.ts";
import { type RequestLoop, stateRequest } from "../requests/request-loop.ts";
import { Scope } from "../requests/scope.ts";
import { type LastingOptions, persist, type RetryOptions } from "../requests/subscription.ts";
import { lockPath } from "../transport/transport.ts";

/** Linearizable. */
export async function showLock(
  loop: RequestLoop,
  name: string,
  call?: CallOptions,
): Promise<LockView> {
  return loop.run(
    stateRequest("read", `GET ${lockPath(name)}`, readLockView, { isLatest: true }),
    call,
  );
}

export async function* observeHolder(
  loop: RequestLoop,
  name: string,
  options: LastingOptions = {},
): AsyncGenerator<Holder | undefined> {
  const scope = new Scope(options.signal);
  const call = { ...options, signal: scope.signal };
  try {
    let view = await showLock(loop, name, call);
    yield view.holder;
    for (;;) {
      const { holder, revision } = view;
      view = await nextView(loop, name, { key: holder?.key, revision }, call);
      const isSame = view.holder?.token === holder?.token && view.holder?.value === holder?.value;
      if (!isSame) yield view.holder;
    }
  } finally {
    scope.end();
  }
}

/**
 * Waits until the holder may have changed, and reads the lock again. `key` is that of the holder at
 * `revision`, if there was one: those who queue behind it wake nobody.
 */
export async function nextView(
  loop: RequestLoop,
  name: string,
  { key, revision }: { readonly key: string | undefined; readonly revision: number },
  options: RetryOptions,
): Promise<LockView> {
  const keys = key === undefined ? { prefix: `${name}/` } : { key };
  const revisions = followRevisions(loop, keys, { ...options, latest: revision, isPatient: true });
  try {
    for await (const { events } of revisions) if (events.length > 0) break;
  } catch (thrown) {
    if (CaucusError.from(thrown).code !== "compacted") throw thrown;
  }
  return persist(loop, options, () => showLock(loop, name, options));
}
