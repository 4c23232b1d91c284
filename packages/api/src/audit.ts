import { answerOf, optionalInteger } from "./body.ts";
import { answerOrProblem } from "./problem.ts";

export const auditHeadsSchema = {
  tags: ["access"],
  summary: "Get the stored hash of each member's last audit line.",
  response: answerOrProblem(
    "What `caucus audit verify` compares a file with.",
    answerOf({
      heads: {
        type: "array",
        items: answerOf({
          member: { type: "string", description: "The key of the member." },
          node_id: { ...optionalInteger, description: "Null if it is no longer a member." },
          pruned_through: {
            type: "integer",
            description: "The last line that it has deleted as too old.",
          },
          seq: { type: "integer" },
          hash: { type: "string", description: "SHA-256 of that line, in hexadecimal." },
        }),
      },
    }),
  ),
} as const;
