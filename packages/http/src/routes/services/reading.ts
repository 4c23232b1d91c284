/** One client's read of the registry, in turns that leave the event loop to others. */
import { SERVICES_NAMED_MAX } from "@caucus/api";
import { compareTexts, partitionPoint, type Scheduler } from "@caucus/base";
import {
  foldCase,
  isOwnApi,
  listedService,
  type Registry,
  type RegistryUser,
  type ServiceEntry,
  type ServiceView,
} from "@caucus/registry";
import type { RequestContext } from "@caucus/server";
import { invalid, registryOf, userOf } from "@caucus/server/http";
import type { FastifyReply, FastifyRequest } from "fastify";
import type { HttpServerConfig } from "../../options.ts";

/** A page ends with the item that takes it beyond this many characters. */
const PAGE_LENGTH: number = 1_024 * 1_024;

export const JSON_TYPE = "application/json; charset=utf-8";

/** Yields texts, and undefined for a step that has found none. No step may take long. */
export type Steps = Iterator<string | undefined, void>;

export type Several = string | readonly string[] | undefined;

interface Page {
  readonly field: string;
  readonly head: () => object;
  readonly limit: number;
}

export class Reading {
  readonly registry: Registry;
  readonly user: RegistryUser;
  readonly #slices: Scheduler;
  readonly #context: RequestContext;
  /** The services that the client has named, and so must be allowed to discover. */
  readonly #named: readonly string[];
  #may: Awaited<ReturnType<RegistryUser["rights"]>> = () => false;
  #seesAll = false;

  constructor(request: FastifyRequest, config: HttpServerConfig, named: readonly string[] = []) {
    if (named.includes("")) throw invalid("the name of a service must not be empty");
    this.registry = registryOf(config).registry;
    this.user = userOf(request, config);
    this.#slices = config.slices;
    this.#context = request.context;
    this.#named = named;
  }

  /** By the rights that {@link judge} has found last. An empty name stands for all services. */
  sees(service: string): boolean {
    return this.#seesAll || this.#may("discover", service);
  }

  /** V28: a client that has named no service gets only what a list of all services shows. */
  view(name: string): ServiceView {
    const catalog = this.registry.catalog();
    return this.#named.length > 0 ? catalog.service(name) : listedService(catalog, name);
  }

  /** Those of {@link view}, or only those of them that should get traffic. */
  entries(name: string, isAvailable: boolean): readonly ServiceEntry[] {
    const { entries } = this.view(name);
    if (!isAvailable || entries.length === 0) return entries;
    const available = this.registry.available(name);
    const isWhole = entries === this.registry.catalog().service(name).entries;
    return isWhole ? available : available.filter(({ instance }) => !isOwnApi(instance));
  }

  /** Call it after every wait. @throws CaucusError if the credential or a needed right has ended */
  async judge(): Promise<void> {
    for (const name of this.#named) await this.user.require("discover", name);
    this.#may = await this.user.rights();
    this.#seesAll = this.#may("discover", "");
  }

  async begin({ consistency }: { readonly consistency?: string | undefined }): Promise<void> {
    await this.judge();
    if (consistency !== "linearizable") return;
    await this.registry.catchUp();
    await this.judge();
  }

  /** The texts of one turn: at most `count`, and no further one once they have this length. */
  async turn(
    steps: Steps,
    count: number,
    length: number,
  ): Promise<{ texts: string[]; isDone: boolean }> {
    const taken = await this.#slices.callFor(this.#context, "long", () => {
      const texts: string[] = [];
      const endMs = performance.now() + this.#slices.bulkMs;
      for (let left = length; left > 0 && texts.length < count; ) {
        const { done, value } = steps.next();
        if (done === true) return { texts, isDone: true };
        if (value !== undefined) texts.push(value);
        left -= value?.length ?? 0;
        if (performance.now() > endMs) break;
      }
      return { texts, isDone: false };
    });
    await this.judge();
    return taken;
  }

  /** Answers with one page of JSON texts in `field`, `more`, and the fields of `head`. */
  async sendPage(reply: FastifyReply, page: Page, steps: Steps): Promise<FastifyReply> {
    const text = await this.#pageText(page, steps);
    return reply.type(JSON_TYPE).send(text);
  }

  async #pageText({ field, head, limit }: Page, steps: Steps): Promise<string> {
    const items: string[] = [];
    let [length, hasMore] = [0, false];
    for (let isDone = false; !isDone && !hasMore && this.#context.isOpen; ) {
      const turn = await this.turn(steps, limit + 1 - items.length, PAGE_LENGTH);
      for (const text of turn.texts) {
        hasMore ||= items.length === limit || length >= PAGE_LENGTH;
        if (!hasMore) items.push(text);
        length += text.length;
      }
      ({ isDone } = turn);
    }
    return withList({ ...head(), more: hasMore }, field, items);
  }
}

/** The JSON of an object with at least one field, and a list of JSON texts. */
export function withList(head: object, field: string, items: readonly string[]): string {
  return `${JSON.stringify(head).slice(0, -1)},"${field}":[${items.join()}]}`;
}

/** The items from the first one for which `isReached` holds. It must hold for all later ones too. */
export function* from<Item>(
  items: readonly Item[],
  isReached: (item: Item) => boolean,
): Generator<Item, void> {
  const first = partitionPoint(items, (item) => !isReached(item));
  for (let at = first; at < items.length; at++) yield items[at] as Item;
}

/** In lower case and in order. */
export function namesOf(service: Several): readonly string[] {
  return [...new Set(listed("service", service).map(foldCase))].sort(compareTexts);
}

export function tagFilter(tag: Several): (entry: ServiceEntry) => boolean {
  const wanted = listed("tag", tag);
  return ({ instance }) => wanted.every((each) => instance.tags.includes(each));
}

function listed(field: string, given: Several = []): readonly string[] {
  const all = [given].flat();
  if (all.length <= SERVICES_NAMED_MAX) return all;
  throw invalid(`${field} must be given at most ${SERVICES_NAMED_MAX} times, not ${all.length}`);
}
