import { Agent, request } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import type { Answer, Endpoint } from "./node-api.ts";

/**
 * A plain client with one keep-alive connection. It never sends a request twice, and moves on to
 * the next node only if it can't connect.
 */
export class KeptAliveClient {
  readonly #agent: Agent;
  readonly #scheme: string;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #nodes: readonly Endpoint[];
  #at: number;

  /** `first`: position of the node to ask first. */
  constructor(
    nodes: readonly Endpoint[],
    first = 0,
    secured?: { readonly ca: string; readonly token: string },
  ) {
    const options = { keepAlive: true, maxSockets: 1 };
    this.#agent = secured ? new HttpsAgent({ ...options, ca: secured.ca }) : new Agent(options);
    this.#scheme = secured ? "https" : "http";
    this.#headers = secured ? { authorization: `Bearer ${secured.token}` } : {};
    this.#nodes = nodes;
    this.#at = first % nodes.length;
  }

  /** Rejects if the connection breaks, since the outcome of the request is then unknown. */
  async ask(method: "GET" | "POST", path: string, body?: unknown): Promise<Answer> {
    for (let refused = 0; ; refused++) {
      try {
        return await this.#ask(method, path, body);
      } catch (error) {
        const isRefused = (error as { code?: unknown }).code === "ECONNREFUSED";
        if (!isRefused || refused === this.#nodes.length) throw error;
        this.#at = (this.#at + 1) % this.#nodes.length;
      }
    }
  }

  close(): void {
    this.#agent.destroy();
  }

  #ask(method: "GET" | "POST", path: string, body: unknown): Promise<Answer> {
    const url = `${this.#scheme}://${this.#nodes[this.#at]?.apiAddress}${path}`;
    const headers = { "content-type": "application/json", ...this.#headers };
    return new Promise((resolve, reject) => {
      const asking = request(url, { agent: this.#agent, method, headers }, (response) => {
        let text = "";
        response.setEncoding("utf8").on("data", (part: string) => {
          text += part;
        });
        response.on("error", reject);
        response.on("end", () => {
          resolve({ status: response.statusCode ?? 0, body: JSON.parse(text) });
        });
      });
      asking.on("error", reject);
      asking.end(body === undefined ? undefined : JSON.stringify(body));
    });
  }
}
