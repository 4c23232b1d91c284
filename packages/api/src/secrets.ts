import type { FromSchema } from "./from-schema.ts";
import { problemResponses } from "./problem.ts";

export const caSchema = {
  tags: ["cluster"],
  summary: "The CA certificates of the node's secrets, first the one in use. 404 without a secret.",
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
    "The security mode of this node, and the public ids of its secrets. 404 without a secret.",
  response: { 200: secrets, ...problemResponses },
} as const;
