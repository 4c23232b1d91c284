/**
 * A process with the clients of one agent, because a process has too few files for those of all. It ends
 * once each has the new value.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";

const [address, count, keys, index, token = ""] = process.argv.slice(2);
let repeated = 0;

/** An agent that shares its cores with ten processes may refuse a connection that has waited too long. */
async function waitFor(key: number, sent: () => void): Promise<string> {
  const url = `http://${address}/v1/kv/watched/${key}?raw&wait=10m&index=${index}`;
  for (; ; repeated++) {
    const request = get(url, { agent: false, headers: { "x-consul-token": token } });
    const [answer] = (await once(request.once("finish", sent), "response")) as [IncomingMessage];
    const body = await text(answer);
    // Whatever the member has answered names its cluster, and is never asked again.
    if (answer.statusCode === 503 && !("caucus-cluster" in answer.headers)) continue;
    assert.equal(answer.statusCode, 200, body);
    return body;
  }
}

const answers: Promise<string>[] = [];
while (answers.length < Number(count))
  await new Promise<void>((sent) => answers.push(waitFor(answers.length % Number(keys), sent)));
assert.deepEqual([...new Set(await Promise.all(answers))], ["new"]);
if (repeated > 0)
  console.log(`An agent refused ${repeated} connections, which were opened again.\n`);
