/** Schemas of the routes through which agents take part in the registry. */
import { answerOf, bodyOf, optionalInteger } from "./body.ts";
import { answerOrProblem, problemResponses } from "./problem.ts";

const tags = ["between nodes"] as const;
const text = (description: string) => ({ type: "string", description }) as const;
const integer = { type: "integer" } as const;
const index = {
  description: "An index of the registry.",
  ...answerOf({ index: integer }),
} as const;
const ranges = {
  type: "array",
  description: "Pairs of a first name and the end, or null. Each character stands for a byte.",
  items: { type: "array", items: { type: ["string", "null"] } },
} as const;

export const registryFeedSchema = {
  tags,
  summary: "Get the next page of updates for an agent's copy of the service registry.",
  description: "Checks have their dates only if the header `Caucus-Known-Level` is at least 16.",
  querystring: bodyOf([], {
    cursor: text("That of the last page, in base64url. Default: the beginning."),
    rights_version: {
      ...text("A higher version of the rights ends the wait too."),
      "x-range": [0, Number.MAX_SAFE_INTEGER],
    },
    wait: text("How long to wait for something new, such as 5s."),
  }),
  response: answerOrProblem(
    "A page in base64, as docs/wire/kv.md describes it.",
    answerOf({
      cluster: { type: "string" },
      page: { type: "string" },
      rights_version: integer,
    }),
  ),
} as const;

export const registryIndexSchema = {
  tags,
  summary: "Get a registry index that includes every acknowledged change.",
  response: { 200: index, ...problemResponses },
} as const;

export const registryPresenceSchema = {
  tags,
  summary: "Send a node's heartbeat to the leader.",
  body: bodyOf([], { node: { type: "string", maxLength: 128 } }),
  response: { 200: index, ...problemResponses },
} as const;

export const registryCommandSchema = {
  tags,
  summary: "Apply a change to the service registry.",
  body: bodyOf(["command"], { command: text("In base64, as docs/wire/kv.md describes it.") }),
  response: { 200: index, ...problemResponses },
} as const;

export const registryGrantsSchema = {
  tags,
  summary: "List the services that the caller may register and discover.",
  querystring: bodyOf([], { role: text("Ask about this role instead. Takes `registry:node`.") }),
  response: answerOrProblem(
    "The grants.",
    answerOf({
      user: { type: "string" },
      register: ranges,
      discover: ranges,
      acl: {
        type: ["object", "null"],
        additionalProperties: true,
        description: "For a token of Consul: its rules, in place of the ranges.",
      },
      expires_in_ms: optionalInteger,
      rights_version: integer,
    }),
  ),
} as const;
