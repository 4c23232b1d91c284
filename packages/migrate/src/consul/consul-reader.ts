/** Reads the HTTP API of a running Consul. Every error begins with "Consul at URL". */
import { once } from "node:events";
import { Agent, get, type IncomingMessage } from "node:http";
import { Agent as TlsAgent } from "node:https";
import { CaucusError, decodeText, printable } from "@caucus/base";
import { isObject, jsonOf } from "@caucus/cli-base";
import type { Access } from "../moving.ts";
import { arrayElements } from "./array-elements.ts";

export type Fields = Readonly<Record<string, unknown>>;

export interface ReaderOptions extends Pick<Access, "tls" | "url"> {
  readonly token: string | undefined;
  /** For how long Consul may send nothing. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Of an answer that is read at once. */
const ANSWER_BYTES_MAX = 64 * 2 ** 20;
/** The ids of the policies `global-management` and `builtin/global-read-only`. */
const READS_ALL = /^00000000-0000-0000-0000-00000000000[12]$/;

export class ConsulReader {
  readonly #options: ReaderOptions;
  readonly #agent: Agent;

  constructor(options: ReaderOptions) {
    const { tls, url } = options;
    this.#options = options;
    this.#agent = new (url.startsWith("https:") ? TlsAgent : Agent)({ ...tls, keepAlive: true });
  }

  /**
   * Whether Consul has ACLs. It leaves out of its lists what a token may not read, and its older
   * versions don't say so. So this refuses every token that is not known to read all.
   */
  async checkRights(): Promise<boolean> {
    const answer = await this.#open("acl/token/self", 401);
    const token = jsonOf(await this.#text(answer));
    if (answer.statusCode === 401) return false;
    const { Roles: roles = [], Type: type } = isObject(token) ? token : ({} as Fields);
    const held = [roles]
      .flat()
      .filter(isObject)
      .map(({ ID: id }) => this.json(`acl/role/${id}`));
    const policies = [token, ...(await Promise.all(held))].flatMap(
      (one) => Object(one).Policies ?? [],
    );
    const ids = policies.map((one) => `${Object(one).ID}`);
    if (type !== "management" && !ids.some((id) => READS_ALL.test(id)))
      throw this.failure("permission_denied", "may hide keys and services from this token");
    for (const id of ids.filter((each) => !READS_ALL.test(each))) {
      const { Name: name, Rules: rules } = Object(await this.json(`acl/policy/${id}`));
      if (/"deny"/i.test(rules))
        throw this.failure(
          "permission_denied",
          `may hide from this token what its policy ${name} denies`,
        );
    }
    return true;
  }

  /** The texts of the elements of an array, and its index. Read them all, or `close`. */
  async list(path: string): Promise<{ index: number; elements: AsyncIterable<string> | [] }> {
    // Consul answers 404 for a store without keys.
    const answer = await this.#open(path, path.startsWith("kv/") ? 404 : 200);
    const index = Number(answer.headers["x-consul-index"]);
    if (path.startsWith("kv/") && !Number.isSafeInteger(index))
      throw this.failure("unavailable", "does not answer like Consul: X-Consul-Index is missing");
    if (answer.statusCode === 200) return { index, elements: this.#elements(answer) };
    answer.resume();
    return { index, elements: [] };
  }

  async *objects(path: string): AsyncGenerator<Fields> {
    for await (const text of (await this.list(path)).elements) {
      const fields = jsonOf(text);
      if (!isObject(fields)) throw this.failure("unavailable", `lists no objects in /v1/${path}`);
      yield fields;
    }
  }

  async json(path: string): Promise<unknown> {
    const document = jsonOf(await this.#text(await this.#open(path, 200)));
    if (document !== undefined) return document;
    throw this.failure("unavailable", `answers /v1/${path} with something other than JSON`);
  }

  failure(code: CaucusError["code"], what: string): CaucusError {
    return new CaucusError(code, printable(`Consul at ${this.#options.url} ${what}`));
  }

  close(): void {
    this.#agent.destroy();
  }

  /** `alsoFine` is a status that the caller takes like 200. */
  async #open(path: string, alsoFine: number): Promise<IncomingMessage> {
    const { signal, timeoutMs: timeout, token, url } = this.#options;
    const headers = token === undefined ? {} : { "x-consul-token": token };
    const request = get(`${url}/v1/${path}`, { agent: this.#agent, headers, signal, timeout });
    let answer: IncomingMessage | undefined;
    request.on("timeout", () =>
      (answer ?? request).destroy(new Error(`it sent nothing for ${timeout} ms`)),
    );
    // Once the answer has begun, whoever reads it gets the error.
    request.on("error", () => {});
    [answer] = (await once(request, "response").catch((thrown) => this.#lost(thrown))) as [
      IncomingMessage,
    ];
    const { statusCode: status } = answer;
    if (answer.headers["x-consul-results-filtered-by-acls"] === "true")
      throw this.failure("permission_denied", `hides a part of /v1/${path} from this token`);
    if (status === 200 || status === alsoFine) return answer;
    const said = (await this.#text(answer)).trim().slice(0, 200);
    const code = status === 403 ? "permission_denied" : "unavailable";
    throw this.failure(code, `answers /v1/${path} with ${status}: ${said}`);
  }

  async *#elements(answer: IncomingMessage): AsyncGenerator<string> {
    try {
      yield* arrayElements(answer);
    } catch (thrown) {
      this.#lost(thrown);
    }
  }

  async #text(answer: IncomingMessage): Promise<string> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    try {
      for await (const chunk of answer) {
        chunks.push(chunk);
        bytes += chunk.length;
        if (bytes > ANSWER_BYTES_MAX)
          throw new Error(`its answer has more than ${ANSWER_BYTES_MAX} bytes`);
      }
      return decodeText(Buffer.concat(chunks));
    } catch (thrown) {
      return this.#lost(thrown);
    }
  }

  #lost(thrown: unknown): never {
    const { code, message } = thrown as NodeJS.ErrnoException;
    throw this.failure("unavailable", `can't be read: ${message.trim() || code}`);
  }
}
