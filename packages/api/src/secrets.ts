import { answerOf, bodyOf } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";
import { problemResponses } from "./problem.ts";

export const caSchema = {
  tags: ["cluster"],
  summary: "Get the cluster's CA certificates, the active one first. 404 in an unsecured cluster.",
  response: {
    200: { description: "PEM", content: { "text/plain": { schema: { type: "string" } } } },
    ...problemResponses,
  },
} as const;

const secrets = {
  description: "What the node uses and accepts",
  type: "object",
  required: ["mode", "secrets", "plain_connections"],
  properties: {
    mode: { type: "string", enum: ["mixed", "required"] },
    secrets: {
      description: "The node uses the first, and accepts all.",
      type: "array",
      items: {
        type: "object",
        required: ["id", "connections"],
        properties: {
          id: { type: "string" },
          connections: {
            type: "integer",
            description: "Open connections to the node with a certificate from this secret.",
          },
        },
      },
    },
    plain_connections: { type: "integer", description: "Open connections without TLS." },
  },
} as const;

export type SecretsBody = FromSchema<typeof secrets>;

export const secretsSchema = {
  tags: ["cluster"],
  summary:
    "Get this node's security mode and the public ids of its secrets. 404 in an unsecured cluster.",
  response: { 200: secrets, ...problemResponses },
} as const;

export const INVITATION_TTL_MS = { default: 3_600_000, min: 1_000, max: 604_800_000 } as const;

const invitation = {
  description: "The invitation. It is not stored, so it can't be shown again.",
  ...answerOf({
    invitation: { type: "string" },
    id: { type: "string", description: "Names it among the tokens." },
    expires_at_ms: { type: "integer" },
  }),
} as const;

export type InvitationBody = FromSchema<typeof invitation>;

export const inviteSchema = {
  tags: ["access"],
  summary: "Create a single-use invitation for a new member. Requires the cluster secret.",
  body: bodyOf([], {
    ttl_ms: {
      type: "integer",
      minimum: INVITATION_TTL_MS.min,
      maximum: INVITATION_TTL_MS.max,
      description: "Time until it expires. Default: an hour.",
    },
  }),
  response: { 200: invitation, ...problemResponses },
} as const;

const redeemed = {
  description: "The lines for the secret file of the new member.",
  ...answerOf({ secrets: { type: "array", items: { type: "string" } } }),
} as const;

export type RedeemedBody = FromSchema<typeof redeemed>;

export const redeemSchema = {
  tags: ["between nodes"],
  summary: "Exchange an invitation for the cluster secret. Requires TLS.",
  body: bodyOf(["code"], { code: { type: "string" } }),
  response: { 200: redeemed, ...problemResponses },
} as const;
