import { type LogLevelBody, logLevelSchema, setLogLevelSchema } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import { ofNode } from "@caucus/server/http";
import type { HttpServerConfig } from "../../options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";

const PATH = "/api/log-level";

export function registerLogLevelRoutes(app: TypedApp, { logLevel }: HttpServerConfig): void {
  const answer = async (): Promise<LogLevelBody> => {
    if (logLevel === undefined)
      throw new CaucusError("not_found", "this node has no log of its own");
    return { level: logLevel.current, configured: logLevel.configured };
  };
  app.get(PATH, ofNode("cluster:view", logLevelSchema), answer);
  app.put(PATH, ofNode("cluster:operate", setLogLevelSchema), ({ body }) => {
    logLevel?.set(body.level);
    return answer();
  });
}
