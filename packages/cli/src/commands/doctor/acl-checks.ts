/** Lists the stored records of Consul's ACLs that may not mean what their authors think. */

import { accessOptions, askNode, type ClientFlags, endpointAt } from "@caucus/cli-base/client";
import type { AclMistake } from "@caucus/consul";
import { type Finding, findingsOf, ok, warning } from "./finding.ts";
import type { Survey } from "./survey.ts";

const ADVICE =
  "It keeps the rights with which it was saved. Correct it, and save it again with `consul acl`. If it names datacenters, first give all members the same --datacenter.";

/** Asks every member, because each judges by its own `--datacenter`. */
export async function judgeAcls(
  flags: ClientFlags,
  { nodes }: Survey,
): Promise<readonly Finding[]> {
  const request = {
    ...accessOptions(flags),
    timeoutMs: flags.timeoutMs,
    path: "/v1/acl/mistakes?stale",
  };
  const endpoints = new Set([
    ...nodes.map(({ member }) => endpointAt(flags, member.apiAddress)),
    ...flags.endpoint,
  ]);
  const answers = await Promise.allSettled(
    [...endpoints].map(
      async (endpoint): Promise<AclMistake[]> =>
        JSON.parse((await askNode(endpoint, request)).text),
    ),
  );
  const lists = answers.flatMap((answer) => (answer.status === "fulfilled" ? [answer.value] : []));
  // The cluster has no ACLs, or does not show them to this user.
  if (lists.length === 0) return [];
  const texts = new Set(
    lists.flat().map(({ ID, Name, Problem, Type }) => `the ${Type} ${Name ?? ID}: ${Problem}`),
  );
  const warnings = [...texts].map((text) => warning(text, ADVICE));
  return findingsOf({
    acls:
      texts.size > 0 ? warnings : [ok("all records of Consul's ACLs would be taken as they are")],
  });
}
