import type { Connections } from "@caucus/server";
import type { Dispatcher } from "../calls/dispatcher.ts";
import type { Method } from "../calls/method.ts";
import type { ServiceParts } from "../services/service-parts.ts";

export interface PortParts extends ServiceParts {
  readonly connections: Connections;
  readonly dispatcher: Dispatcher;
  readonly methods: readonly Method[];
}
