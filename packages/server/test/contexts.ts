import { Socket } from "node:net";
import { silentLogger } from "@caucus/base";
import { type Entrance, RequestContext } from "../src/context/request-context.ts";
import type { Route } from "../src/context/route.ts";
import { createBudgets } from "../src/memory/budgets.ts";

export function newServer(): Entrance["server"] {
  const budgets = createBudgets(1_024 * 1_024, silentLogger);
  return { budgets, stopping: new AbortController().signal, lasting: new Set() };
}

interface Wanted extends Partial<Route>, Partial<Pick<Entrance, "rateLimit">> {
  readonly address?: string;
}

/** A request on a connection of its own, which stays open until the context is closed. */
export function contextOf(server: Entrance["server"], wanted: Wanted = {}): RequestContext {
  const { access = "credential", address = "10.0.0.1", kind = "plain", rateLimit } = wanted;
  const socket = Object.defineProperty(new Socket(), "remoteAddress", { value: address });
  return new RequestContext(
    { server, rateLimit, uncountedBytes: 1_024 },
    { access, kind },
    { socket, request: { isOpen: true }, asksToWait: true },
  );
}
