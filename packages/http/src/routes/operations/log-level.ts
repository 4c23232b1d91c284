import { type LogLevelBody, logLevelSchema, setLogLevelSchema } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import { ABOUT_NODE } from "@caucus/server/internal/http";
import type { HttpServerConfig } from "../../options.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";

const PATH = "/api/log-level";

export function registerLogLevelRoutes(app: TypedApp, { logLevel }: HttpServerConfig): void {
  const answer = async (): Promise<LogLevelBody> => {
    if (logLevel === undefined)
      throw new CaucusError("not_found", "this node has no log of its own");
    return { level: logLevel.current, configured: logLevel.configured };
  };
  app.get(PATH, { access: "cluster:view", schema: logLevelSchema, config: ABOUT_NODE }, answer);
  app.put(
    PATH,
    { access: "cluster:operate", schema: setLogLevelSchema, config: ABOUT_NODE },
    ({ body }) => {
      logLevel?.set(body.level);
      return answer();
    },
  );
}
