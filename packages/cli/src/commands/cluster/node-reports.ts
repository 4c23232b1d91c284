import { CaucusError } from "@caucus/base";
import { ExitError, exitNameOf } from "@caucus/cli-base";
import type { Client, ClusterView, MemberView } from "@caucus/client";

/** The answer of a member of the cluster, or of a non-member at one of the given endpoints. */
export interface NodeReport {
  readonly endpoint: string;
  readonly member: MemberView | undefined;
  readonly view: ClusterView | undefined;
  /** Why `view` is undefined. */
  readonly error: CaucusError | undefined;
}

export async function reportOf(
  client: Client,
  endpoint: string,
  member: MemberView | undefined,
): Promise<NodeReport> {
  try {
    return { endpoint, member, view: await client.status(endpoint), error: undefined };
  } catch (thrown) {
    return { endpoint, member, view: undefined, error: CaucusError.from(thrown) };
  }
}

/**
 * A member's own address may be out of reach, and a given endpoint a load balancer. Requests that are
 * made at once need a connection each, so they reach different members there. Returns the views that
 * have come, by the keys of their nodes. The search ends once it has those of all `wanted` members.
 */
export async function viewsBehind(
  client: Client,
  endpoints: readonly string[],
  { members }: ClusterView,
  wanted: readonly MemberView[],
): Promise<ReadonlyMap<string, ClusterView>> {
  const found = new Map<string, ClusterView>();
  const isMissing = (): boolean => wanted.some(({ key }) => !found.has(key));
  const search = async (endpoint: string): Promise<void> => {
    if (members.some(({ apiAddress }) => endpoint.endsWith(`//${apiAddress}`))) return;
    // Other clients take turns of the balancer too, so a round can miss a member.
    for (const share of [2, 4]) {
      if (!isMissing()) return;
      const asked = Array.from({ length: share * members.length }, () =>
        reportOf(client, endpoint, undefined),
      );
      const views = (await Promise.all(asked)).flatMap(({ view }) => view ?? []);
      for (const view of views) found.set(view.node.key, view);
      if (new Set(views.map(({ node }) => node.key)).size < 2) return;
    }
  };
  await Promise.all(endpoints.map(search));
  return found;
}

/**
 * The most recent view: the one with the highest term and, within that term, the highest commit
 * index.
 */
export function bestView(reports: readonly NodeReport[]): ClusterView | undefined {
  const views = reports.map((report) => report.view).filter((view) => view !== undefined);
  return views.toSorted((a, b) => b.term - a.term || b.commitIndex - a.commitIndex)[0];
}

/** The error for reports of which none has a view. */
export function noAnswer(given: readonly NodeReport[]): Error {
  const refused = given.find(
    ({ error }) => error?.reason === "tls" || ["denied", "usage"].includes(exitNameOf(error)),
  );
  if (refused?.error !== undefined) return refused.error;
  const reasons = given.map((report) => report.error?.message).join("; ");
  return new ExitError("unavailable", `no node answered: ${reasons}`);
}
