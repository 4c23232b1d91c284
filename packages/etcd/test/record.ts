/** `npm run record-etcd`: writes down what the installed etcd answers, for the short test. */
import { writeFileSync } from "node:fs";
import { randomAuthRows } from "./auth-calls.ts";
import { withLiveEtcd } from "./live-etcd.ts";
import { randomRows } from "./random-calls.ts";
import { fixture, type Row } from "./rows.ts";

function record(name: string, rows: readonly Row[]): void {
  const lines = rows.map(({ answer, call, id }) => `${id} | ${call} | ${answer}\n`);
  const head = "Made by `npm run record-etcd -w @caucus/etcd`. rows.txt explains the notation.\n";
  writeFileSync(fixture(name), `${head}\n## random calls\n${lines.join("")}`);
}

record("random-rows.txt", await withLiveEtcd((player) => randomRows(player, 1, 300)));
record("auth-rows.txt", await randomAuthRows(1, 300));
