import type {
  ConditionBody,
  OperationBody,
  TransactionBody,
} from "@caucus/api/dialects/raft-cluster";
import type { Command, Condition, Operation } from "@caucus/node";
import { invalid, keyBytes, oldKeyBytes, valueBytes } from "@caucus/server/http";

const CONDITIONS = {
  exists: "exists",
  not_exists: "not-exists",
  equal: "equal",
  not_equal: "not-equal",
  greater: "greater",
  less: "less",
  greater_equal: "greater-equal",
  less_equal: "less-equal",
} as const;

/** Does not limit the number of operations or the size of the command, because the service does. */
export function toOperations(bodies: readonly OperationBody[], list: string): Operation[] {
  return bodies.map(({ op, key, value }, place) => {
    const field = `${list}.${place}`;
    if (op === "delete") return { kind: "delete", key: oldKeyBytes(key, `${field}.key`) };
    if (typeof value !== "string") {
      throw invalid(`Missing 'value' for set operation on ${field}; it must be a string`);
    }
    const bytes = keyBytes(key, `${field}.key`);
    return { kind: "put", key: bytes, value: valueBytes(value, `${field}.value`) };
  });
}

export function toTransaction(body: TransactionBody): Command {
  return {
    kind: "transaction",
    conditions: body.conditions.map(toCondition),
    // biome-ignore lint/suspicious/noThenProperty: the name of the branch, as in the command
    then: toOperations(body.if_then, "if_then"),
    otherwise: toOperations(body.else_then ?? [], "else_then"),
    returnPrevious: body.return_previous ?? false,
  };
}

function toCondition({ key, op, value }: ConditionBody, place: number): Condition {
  const field = `conditions.${place}`;
  const bytes = oldKeyBytes(key, `${field}.key`);
  const kind = CONDITIONS[op];
  if (kind === "exists" || kind === "not-exists") return { kind, key: bytes };
  if (typeof value !== "string") {
    throw invalid(`Condition '${op}' requires a value in ${field}; it must be a string`);
  }
  return { kind, key: bytes, value: valueBytes(value, `${field}.value`) };
}
