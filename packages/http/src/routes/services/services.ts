import type { RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { registerAgentRoutes } from "./agent-routes.ts";
import { registerHistoryRoute } from "./history-route.ts";
import { registerInstanceRoutes } from "./instance-routes.ts";
import { registerNodeReads, registerNodeWrites } from "./node-routes.ts";
import { registerPrometheusRoute } from "./prometheus-route.ts";
import { registerServiceReads } from "./service-reads.ts";
import { registerServiceWatch } from "./watch-route.ts";

/** All routes of the service registry. */
export function registerServiceRoutes(app: TypedApp, context: RouteContext): void {
  const { config } = context;
  registerServiceReads(app, context);
  registerInstanceRoutes(app, config);
  registerNodeReads(app, config);
  registerNodeWrites(app, config);
  registerHistoryRoute(app, config);
  registerServiceWatch(app, context);
  registerPrometheusRoute(app, config);
  registerAgentRoutes(app, context);
}
