/** The schema of what all members say about themselves. */
import { answerOf, bodyOf } from "./body.ts";
import { answerOrProblem } from "./problem.ts";

const integer = (description: string) => ({ type: "integer", description }) as const;
const sum = integer("The sum of their times, in microseconds.");

const disk = answerOf({
  state: { type: "string", enum: ["ok", "low", "full", "exhausted"] },
  size_bytes: integer("Of the file system."),
  free_bytes: integer("Room for the database."),
});

const report = answerOf({
  applied_index: integer("The last entry that it has applied."),
  revision: integer("The latest one that it has."),
  reads: integer("Linearizable reads that it has served."),
  commits: integer("Batches that it has committed as the leader."),
  commit_micros: sum,
  syncs: integer("Batches that it has written to its disk."),
  sync_micros: sum,
  disk: { ...disk, type: ["object", "null"], description: "Null if it stores nothing on a disk." },
  warnings: {
    type: "array",
    items: { type: "string" },
    description: "Its findings, in sentences.",
  },
  events: {
    type: "array",
    description:
      "The last 32 elections and changes of members that it has seen happen, newest last.",
    items: answerOf({ at_ms: integer("In ms since 1970."), text: { type: "string" } }),
  },
});

export const reportsSchema = {
  tags: ["cluster"],
  summary: "Collect a status report from every member. Works without a leader.",
  querystring: bodyOf([], {}),
  response: answerOrProblem(
    "At most half a second old. Counters and events begin when a member's process starts.",
    answerOf({
      members: {
        type: "array",
        items: answerOf({
          id: { type: "integer" },
          answers: { type: "boolean", description: "Whether it has answered within a second." },
          report: {
            ...report,
            type: ["object", "null"],
            description: "Null if it has not answered.",
          },
        }),
      },
    }),
  ),
} as const;
