/** `npm run record-etcd`: writes down what the installed etcd answers, for the short test. */
import { writeFileSync } from "node:fs";
import { withLiveEtcd } from "./live-etcd.ts";
import { randomRows } from "./random-calls.ts";
import { fixture } from "./rows.ts";

const rows = await withLiveEtcd((player) => randomRows(player, 1, 300));
const lines = rows.map(({ answer, call, id }) => `${id} | ${call} | ${answer}\n`);
const head = "Made by `npm run record-etcd -w @caucus/etcd`. rows.txt explains the notation.\n";
writeFileSync(fixture("random-rows.txt"), `${head}\n## random calls\n${lines.join("")}`);
