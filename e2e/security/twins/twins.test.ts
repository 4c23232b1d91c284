/** `SEED` and `ROUNDS` choose other requests. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { scaled } from "@caucus/base/testing";
import { RandomRequests, type Request } from "./random-requests.ts";
import { CALLERS, startTwin } from "./twin.ts";

const { ROUNDS = scaled(6, 2), SEED = "1" } = process.env;

/** Revisions, times, ids and ports differ between any two clusters. */
const OF_CLUSTER = [
  /"[\w-]*(revision|index|_ms|term|contact|date|etag|cluster|_id|length|rights_version|port)":("(\\.|[^"])*"|\d+)/gi,
  /"(session|token|until)":\d+|^id: .*/gm,
  /[\da-f-]{13,}|modify index \d+|127\.0\.0\.1:\d+/g,
  // The size of the whole store is no secret (docs/operating/access.md).
  /"(history_\w+|dbSize\w*)":"?\d+/g,
];
/** These describe the machines and their keys. Of their bodies, only hidden names are compared. */
const OF_MACHINES = / \/(api\/(ca|cluster|secrets|auth\/refusals)|health)\b/;

function comparable({ route }: Request, answer: string): string {
  if (OF_MACHINES.test(route)) return `${answer.slice(0, 3)} ${answer.match(/\bhid\b/gi)}`;
  return OF_CLUSTER.reduce((text, pattern) => text.replace(pattern, "…"), answer);
}

/** Whoever may register `api` learns whether its node exists, and whether its id is taken. */
function mayCollide({ body, path, route }: Request): boolean {
  const text = path + JSON.stringify(body);
  return (
    /^PUT .*(\/register|\{id\})$/.test(route) &&
    /"api"|services\/api/.test(text) &&
    /hid/i.test(text)
  );
}

/** Whoever may create sessions on every node learns whether a node or a check exists. */
function isSessionOnHiddenNode({ body, route }: Request): boolean {
  return route === "PUT /v1/session/create" && /hid/i.test(`${JSON.stringify(body)}`);
}

test("H105: two stores that differ only in what a caller may not read give it the same answers", async (t) => {
  const twins = await Promise.all([startTwin(t, false), startTwin(t, true)]);
  const random = new RandomRequests(Number(SEED));
  const differences = new Map<string, string>();
  const served = new Set<string>();
  for (const caller of CALLERS) {
    if (caller === "anonymous") await Promise.all(twins.map((twin) => twin.allowAnonymous()));
    const mayRegister = caller === "consul" || caller === "ours";
    for (let round = 0; round < Number(ROUNDS); round++) {
      const at = round % 2 === 0 ? "member" : "agent";
      for (const request of random.round(twins[0].paths)) {
        if (mayRegister && mayCollide(request)) continue;
        if (caller === "ours" && isSessionOnHiddenNode(request)) continue;
        const answers = await Promise.all(twins.map((twin) => twin.ask(caller, at, request)));
        const [bare = "", full] = answers.map((answer) => comparable(request, answer));
        if (bare.startsWith("200")) served.add(request.route);
        if (bare !== full)
          differences.set(
            request.route,
            `${caller} at the ${at}: ${JSON.stringify(request)}\n  ${bare}\n  ${full}`,
          );
      }
    }
  }
  assert.equal(differences.size, 0, [...differences.values()].join("\n"));
  // Requests that are all malformed would be refused alike, and prove nothing.
  for (const [api, routesMin] of Object.entries({ "/api/": 25, "/v1/": 25, "/v3/": 8 })) {
    const { length } = [...served].filter((route) => route.includes(api));
    assert.ok(length >= routesMin, `only ${length} routes of ${api} were served`);
  }
});
