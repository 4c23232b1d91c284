/** Short forms of requests to `/api/txn` and of its answers, and tests from tables of them. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Api, createApi, type Reply } from "./api.ts";

export type Fields = Readonly<Record<string, unknown>>;

/** A request, and what `summary` makes of its answer; for a refusal, the status and its text. */
type Step = readonly [name: string, body: Fields, answer: string | readonly [number, RegExp]];

export const put = (key: string, value: string, more: Fields = {}): Fields => ({
  op: "put",
  key,
  value,
  ...more,
});
export const get = (key: string, more: Fields = {}): Fields => ({ op: "get", key, ...more });
export const range = (from: string, to: string, more: Fields = {}): Fields => ({
  op: "get",
  from,
  to,
  ...more,
});
export const remove = (key: string, more: Fields = {}): Fields => ({ op: "delete", key, ...more });
export const run = (...success: readonly Fields[]): Fields => ({ success });
export const when = (...conditions: readonly Fields[]): Fields => ({ conditions });
export const nested = (txn: Fields): Fields => ({ op: "txn", txn });
export const PREVIOUS = { return_previous: true };

interface RecordFields {
  readonly key: string;
  readonly value?: string;
  readonly create_revision: number;
  readonly mod_revision: number;
  readonly version: number;
  readonly lease: string;
}

export interface ResultFields {
  readonly op: string;
  readonly count: number;
  readonly records: readonly RecordFields[];
  readonly txn?: AnswerFields;
}

interface AnswerFields {
  readonly succeeded: boolean;
  readonly results: readonly ResultFields[];
}

/** `5 yes: get 2 a=1@2/4v3`: revision, success, and for each result its count and records. */
export function summary(reply: Reply): string {
  assert.equal(reply.status, 200, reply.text);
  const body = reply.json();
  return `${body["revision"]} ${resultsText(body as unknown as AnswerFields)}`;
}

function resultsText({ results, succeeded }: AnswerFields): string {
  const texts = results.map(({ count, op, records, txn }) =>
    [op, count, ...records.map(recordText), ...(txn ? [`(${resultsText(txn)})`] : [])].join(" "),
  );
  return [succeeded ? "yes" : "no", ...texts].join("; ");
}

function recordText(record: RecordFields): string {
  const { create_revision: create, key, lease, mod_revision: mod, value, version } = record;
  const text = value === undefined ? key : `${key}=${value}`;
  return `${text}@${create}/${mod}v${version}${lease === "0" ? "" : `L${lease}`}`;
}

export function steps(
  name: string,
  list: readonly Step[],
  prepare: (api: Api) => Promise<void>,
): void {
  describe(`H71: ${name}`, async () => {
    const api = await createApi();
    await prepare(api);
    for (const [step, body, answer] of list) {
      it(step, async () => {
        const reply = await api.post("/api/txn", body);
        if (typeof answer === "string") assert.equal(summary(reply), answer);
        else {
          assert.equal(reply.status, answer[0], reply.text);
          assert.match(String(reply.json()["detail"]), answer[1]);
        }
      });
    }
  });
}

export async function putAll(
  api: Api,
  ...puts: readonly (readonly [string, string])[]
): Promise<void> {
  for (const [key, value] of puts) await api.post("/api/txn", run(put(key, value)));
}
