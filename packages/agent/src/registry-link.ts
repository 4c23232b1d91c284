/** How the registry of an agent reaches the members, at their routes below `/api/registry`. */
import {
  type AgentLink,
  encodeCommand,
  FEED_CURSOR,
  FEED_PAGE,
  FEED_START,
  type FeedAnswer,
  type FeedPosition,
  type GrantsAnswer,
  type RegistryCommand,
  unpacked,
} from "@caucus/registry";
import type { Agent } from "./agent.ts";
import { FleetReader } from "./fleet-reader.ts";

const FEED_WAIT_S = 5;

export class RegistryLink implements AgentLink {
  rights: AgentLink["rights"] = { cluster: undefined, version: 0 };
  readonly #agent: Agent;
  readonly #fleetReader: FleetReader | undefined;
  readonly #token: () => string | undefined;

  /** `token` returns the agent's own token. */
  constructor(agent: Agent, token: () => string | undefined) {
    this.#agent = agent;
    this.#fleetReader = agent.pool.listed && new FleetReader(agent);
    this.#token = token;
  }

  async read(position: FeedPosition): Promise<FeedAnswer> {
    if (this.#fleetReader === undefined) return await this.#readOverHttp(position);
    const { cluster, page, rightsVersion } = await this.#fleetReader.read(
      position,
      this.rights.version,
      this.#token(),
    );
    this.#noteRights(cluster, rightsVersion);
    return { cluster, page: unpacked(page) };
  }

  #noteRights(cluster: string, version: number): void {
    const known = cluster === this.rights.cluster ? this.rights.version : 0;
    this.rights = { cluster, version: Math.max(known, version || 0) };
  }

  async #readOverHttp({ cluster: before, cursor }: FeedPosition): Promise<FeedAnswer> {
    const { calls } = this.#agent;
    const from = Buffer.from(FEED_CURSOR.encode(before === calls.cluster ? cursor : FEED_START));
    const path = `/api/registry/feed?cursor=${from.toString("base64url")}&rights_version=${this.rights.version}&wait=${FEED_WAIT_S}s`;
    const answer = await calls.ask({ kind: "feed", path, bearer: this.#token() });
    const cluster = String(answer["cluster"]);
    this.#noteRights(cluster, Number(answer["rights_version"]));
    return { cluster, page: FEED_PAGE.decode(Buffer.from(String(answer["page"]), "base64")) };
  }

  write(command: RegistryCommand): Promise<number> {
    return this.writeAs(this.#token(), command);
  }

  writeAs(
    bearer: string | undefined,
    command: RegistryCommand,
    isOfConsul?: boolean,
  ): Promise<number> {
    const body = { command: Buffer.from(encodeCommand(command)).toString("base64") };
    const [path, agentToken] = ["/api/registry/commands", this.#token()];
    return this.#index({ kind: "write", path, bearer, isOfConsul, agentToken, body });
  }

  renew(node: string | undefined): Promise<number> {
    const path = "/api/registry/presence";
    return this.#index({ kind: "renew", path, bearer: this.#token(), body: { node } });
  }

  latestIndex(): Promise<number> {
    return this.#index({ kind: "read", path: "/api/registry/index", bearer: this.#token() });
  }

  grantsOf(bearer: string | undefined, isOfConsul?: boolean): Promise<GrantsAnswer> {
    return this.#agent.rights.grants(bearer, undefined, isOfConsul);
  }

  grantsOfRole(role: string): Promise<GrantsAnswer> {
    return this.#agent.rights.grants(this.#token(), role);
  }

  close(): void {
    this.#agent.calls.endRegistry();
  }

  async #index(question: Parameters<Agent["calls"]["ask"]>[0]): Promise<number> {
    return Number((await this.#agent.calls.ask(question))["index"]);
  }
}
