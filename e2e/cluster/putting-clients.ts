/**
 * A worker thread whose clients each put a key several times, one put after another. It posts how often each
 * outcome occurred. In the test's own thread, thousands of clients would stall the proxies between the members.
 */
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { parentPort, workerData } from "node:worker_threads";

export interface PuttingClients {
  readonly apiAddress: string;
  readonly clients: number;
  readonly putsEach: number;
}

const { apiAddress, clients, putsEach } = workerData as PuttingClients;
const agent = new Agent({ keepAlive: true, maxFreeSockets: clients });
const outcomes: Record<string, number> = {};

async function putAll(key: string): Promise<void> {
  const url = `http://${apiAddress}/api/kv/${key}?timeout_ms=25000`;
  for (let count = 0; count < putsEach; count++) {
    const sent = request(url, { agent, method: "PUT" }).end("value");
    const [response] = (await once(sent, "response")) as [IncomingMessage];
    const body = await text(response);
    const outcome = response.statusCode === 200 ? "ok" : body;
    outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
  }
}

await Promise.all(Array.from({ length: clients }, (_, at) => putAll(`key-${at}`)));
agent.destroy();
parentPort?.postMessage(outcomes);
