/** Keeps something that a node tells up to date. Through failures, the last answer stays. */
import { CaucusError, type Client, type ErrorCode, type KeySelection } from "@caucus/client";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { useSession } from "./session.ts";

const RETRY_MS = 2_000;
/** However busy the keys are, a view reads them again only this often. */
const CHANGES_EVERY_MS = 500;

export const WITHOUT_QUORUM: readonly ErrorCode[] = ["no_leader", "timeout", "unavailable"];

export interface Live<Value> {
  readonly value: Value | undefined;
  readonly error: CaucusError | undefined;
  /** Loads and shows it at once. A dialog is planned from this, as `value` may be behind. */
  readonly loadNow: () => Promise<Value>;
  /** Like `loadNow`, but never rejects. A change waits for this, so that it ends on a current page. */
  readonly refresh: () => Promise<void>;
}

/** Resolves when it is time to load again. */
export type Trigger<Value> = (signal: AbortSignal, value: Value) => Promise<unknown>;

export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, signal.aborted ? 0 : ms);
    signal.addEventListener("abort", end);
  });
}

export function every(ms: number): Trigger<unknown> {
  return (signal) => pause(ms, signal);
}

/**
 * Only the first change is waited for, so a busy cluster does not send the page all its values. If the
 * watch fails, as behind a proxy without WebSockets, the view is read again after a pause.
 */
export function onChange(
  client: Client,
  keys: KeySelection,
): Trigger<{ readonly revision: number }> {
  return async (signal, { revision }) => {
    await pause(CHANGES_EVERY_MS, signal);
    const broken = new AbortController();
    const options = {
      from: revision + 1,
      signal: AbortSignal.any([signal, broken.signal]),
      onInterrupted: () => broken.abort(),
    };
    for await (const _ of client.watch(keys, options)) return;
    await pause(RETRY_MS, signal);
  };
}

function ignore(): void {}

/** `inputs` say what is loaded: when they change, the last answer is dropped. */
export function useLive<Value>(
  load: (signal: AbortSignal, before: Value | undefined) => Promise<Value>,
  trigger: Trigger<Value>,
  inputs: readonly unknown[],
): Live<Value> {
  const session = useSession();
  const subject = JSON.stringify(inputs);
  const [state, setState] = useState<{
    subject: string;
    value?: Value | undefined;
    error?: CaucusError;
  }>();
  const shown = state?.subject === subject ? state : undefined;
  const loop = useMemo(() => ({ stop: new AbortController(), isEnded: false }), [subject, session]);
  /** Replaces the loop before it, whose answer may be older. */
  const follow = async (first?: Promise<Value>): Promise<void> => {
    loop.stop.abort();
    loop.stop = new AbortController();
    const { signal } = loop.stop;
    for (let [value, answer] = [shown?.value, first]; !signal.aborted; answer = undefined) {
      try {
        value = await (answer ?? load(signal, value));
        if (signal.aborted) return;
        setState({ subject, value });
        await trigger(signal, value).catch(() => pause(RETRY_MS, signal));
      } catch (thrown) {
        if (signal.aborted) return;
        const error = CaucusError.from(thrown);
        if (error.code === "unauthenticated") return session.end(error.message);
        // What may no longer be seen does not stay on the screen.
        if (error.code === "permission_denied") value = undefined;
        setState({ subject, value, error });
        await pause(RETRY_MS, signal);
      }
    }
  };
  useEffect(() => {
    void follow();
    return () => {
      loop.isEnded = true;
      loop.stop.abort();
    };
  }, [loop]);
  const loadNow = (): Promise<Value> => {
    // A dialog outlasts its view, so the end of that does not abort this.
    const answer = load(new AbortController().signal, shown?.value);
    if (!loop.isEnded) void follow(answer);
    return answer;
  };
  const refresh = (): Promise<void> => loadNow().then(ignore, ignore);
  return { value: shown?.value, error: shown?.error, loadNow, refresh };
}

export interface Growing<Value> extends Live<Value> {
  readonly more: () => void;
}

/** Like {@link useLive} for a list that is cut at `limit` rows, until the user asks for more. */
export function useGrowing<Value>(
  firstLimit: number,
  load: (signal: AbortSignal, limit: number) => Promise<Value>,
  trigger: Trigger<Value>,
  inputs: readonly unknown[],
): Growing<Value> {
  const limit = useRef(firstLimit);
  const live = useLive((signal) => load(signal, limit.current), trigger, inputs);
  const more = (): void => {
    limit.current *= 5;
    void live.refresh();
  };
  return { ...live, more };
}

/** For `catch`: these refusals are an answer, which is undefined. */
export function noneIf(...codes: readonly ErrorCode[]): (thrown: unknown) => undefined {
  return (thrown) => {
    if (!codes.includes(CaucusError.from(thrown).code)) throw thrown;
  };
}

/**
 * Whether the user may do something; undefined until that is known. If the question fails, reading is
 * tried anyway, so that the view says why it has nothing.
 */
export function useMay(question: Parameters<Client["auth"]["can"]>[0]): boolean | undefined {
  const { client, user } = useSession();
  const ask = async (signal: AbortSignal): Promise<boolean> =>
    user === undefined || (await client.auth.can(question, { signal })).allowed;
  const { error, value } = useLive(ask, every(10_000), [question]);
  const isRead = "verb" in question && question.verb === "read";
  return user === undefined || (value ?? (error && (isRead || undefined)));
}
