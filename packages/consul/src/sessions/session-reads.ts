/** `session/info`, `list` and `node`. All sessions have one index. An agent passes these requests on. */
import {
  type ConsulSessionListing,
  may,
  type ReadOptions,
  type RequiredPermission,
} from "@caucus/node";
import { foldCase } from "@caucus/registry";
import { ELECTION_WAIT_MS } from "@caucus/server";
import { invalid, PLAIN } from "@caucus/server/http";
import { aclOf } from "../calls/acl-checks.ts";
import { OF_BLOCKING } from "../calls/query.ts";
import { readOptionsOf, sendPages, tellIndex } from "../calls/reading.ts";
import {
  type ConsulCall,
  type ConsulContext,
  type ConsulRoutes,
  setFiltered,
} from "../calls/routes.ts";
import { waitAsAsked, whileLed } from "../calls/waiting.ts";
import { sessionBody } from "./session-bodies.ts";
import { idIn, NO_SESSION } from "./session-writes.ts";

const PAGE_SESSIONS = 200;
const TO_SEE_ALL: RequiredPermission = {
  kind: "right",
  right: "leases:manage",
  acl: [{ resource: "session", access: "read" }],
};

type Read = (options: ReadOptions) => Promise<ConsulSessionListing>;

export function registerSessionReads(routes: ConsulRoutes, context: ConsulContext): void {
  const route = { ...PLAIN, kind: "wait", takes: OF_BLOCKING } as const;
  routes.add("GET session/info/*", route, async (call) => {
    const [id, reads] = [idIn(call), call.request.caller.keyValues.consul];
    const { sessions } = await readAsAsked(call, context, (options) =>
      reads.session(id, 0, options),
    );
    return sessions.map((each) => sessionBody(each, context.config));
  });
  routes.add("GET session/list", route, (call) => list(call, context, undefined));
  routes.add("GET session/node/*", route, (call) => {
    if (call.rest === "" || call.rest.includes("/")) throw invalid("the path must end with a node");
    return list(call, context, foldCase(call.rest));
  });
}

async function list(
  call: ConsulCall,
  context: ConsulContext,
  node: string | undefined,
): Promise<unknown> {
  const { reply, request } = call;
  const { caller } = request;
  const read = (options: ReadOptions, after?: string): Promise<ConsulSessionListing> =>
    visiblePage(call, { node, after }, options);
  const first = await readAsAsked(call, context, read);
  if (!may(caller, TO_SEE_ALL)) setFiltered(reply);
  const bodiesOf = ({ sessions }: ConsulSessionListing): object[] =>
    sessions.map((each) => sessionBody(each, context.config));
  if (first.sessions.length <= PAGE_SESSIONS) return bodiesOf(first);
  // Later pages may be newer than the index. Then the next blocking query is answered at once.
  return sendPages(call, context, [], async function* () {
    let page = first;
    for (; page.next !== undefined; page = await read({ consistency: "local" }, page.next))
      yield bodiesOf(page);
    yield bodiesOf(page);
  });
}

/**
 * H105: reads on until the client sees more than `PAGE_SESSIONS`, or none is left. So the sessions of
 * others decide neither whether an answer is streamed, nor when a query wakes.
 */
async function visiblePage(
  call: ConsulCall,
  { after, node }: Readonly<Record<"after" | "node", string | undefined>>,
  options: ReadOptions,
): Promise<ConsulSessionListing> {
  const reads = call.request.caller.keyValues.consul;
  const empty = await reads.session(NO_SESSION, 0, options);
  if (aclOf(call)?.spelled.session.read.length === 0) return empty;
  const sessions: ConsulSessionListing["sessions"][number][] = [];
  let next = after;
  do {
    const query = { node, after: next, limit: PAGE_SESSIONS + 1, keysMax: 0 };
    const page = await reads.sessions(query, { consistency: "local" });
    sessions.push(...page.sessions);
    next = page.next;
  } while (next !== undefined && sessions.length <= PAGE_SESSIONS && call.request.context.isOpen);
  return { sessions, next, index: empty.index };
}

/** Waits as the query asks, and tells the index. */
async function readAsAsked(
  call: ConsulCall,
  context: ConsulContext,
  read: Read,
): Promise<ConsulSessionListing> {
  const { query, request } = call;
  const { index } = query.blocking();
  const options = { ...readOptionsOf(call), timeoutMs: ELECTION_WAIT_MS };
  const readNotBehind = async (): Promise<ConsulSessionListing> => {
    const page = await whileLed(call, options, read);
    // A stale read must not be older than what its client has seen.
    return page.index < index ? whileLed(call, { timeoutMs: ELECTION_WAIT_MS }, read) : page;
  };
  const first = index > 0 ? await readNotBehind().then(outlineOf) : undefined;
  if (first?.index === index) {
    await waitAsAsked(
      call,
      async (signal) => {
        // The sessions of others wake the query only if its answer has several pages.
        for (let seen = first; !signal.aborted; ) {
          await request.caller.keyValues.consul.sessionsChanged(seen.index, signal);
          seen = await read({ consistency: "local" }).then(outlineOf);
          if (seen.hasMore || seen.ids !== first.ids) return;
        }
      },
      true,
    );
  }
  const page = await readNotBehind();
  tellIndex(call, context, page.index);
  return page;
}

/** H156: all that a wait keeps of a page. */
interface Outline {
  readonly index: number;
  readonly ids: string;
  readonly hasMore: boolean;
}

function outlineOf({ index, sessions }: ConsulSessionListing): Outline {
  const ids = sessions.map(({ session }) => session.id).join();
  return { index, ids, hasMore: sessions.length > PAGE_SESSIONS };
}
