/**
 * A process with the clients of one agent, because a process has too few files for those of all. It ends
 * once each has the new value.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";

const [address, count, keys, index, token = ""] = process.argv.slice(2);
const answers: Promise<string>[] = [];
while (answers.length < Number(count)) {
  const url = `http://${address}/v1/kv/watched/${answers.length % Number(keys)}?raw&wait=10m&index=${index}`;
  const request = get(url, { agent: false, headers: { "x-consul-token": token } });
  answers.push(once(request, "response").then(([answer]) => text(answer as IncomingMessage)));
  await once(request, "finish");
}
assert.deepEqual([...new Set(await Promise.all(answers))], ["new"]);
