import { CaucusError, type Logger, parseAddress } from "@caucus/base";
import { createHttpServer, type HttpServerOptions } from "@caucus/http";
import type { RunningNode } from "@caucus/node";
import { engineWarnings } from "./engine-warnings.ts";
import { OpenFilesWatch } from "./open-files-watch.ts";

export interface HttpStart extends HttpServerOptions {
  readonly connectionsMax: number;
  readonly logger: Logger;
  /** Where to listen. */
  readonly api: string;
  /** Undefined for a node without Raft. */
  readonly node: RunningNode | undefined;
  /** How many files this process may have open; undefined: no limit. */
  readonly filesMax: number | undefined;
}

/** Serves HTTP, with no more connections than the limit on open files allows. */
export async function startHttp(start: HttpStart): Promise<{ close(): Promise<void> }> {
  const { api, filesMax, node, ...options } = start;
  const { connectionsMax: clientsMax, logger } = options;
  const address = parseAddress(api);
  if (address === undefined)
    throw new CaucusError("invalid_argument", `the HTTP address must be host:port, not ${api}`);
  let files: OpenFilesWatch | undefined;
  const ofEngine = engineWarnings(node?.service.status().storage).map(
    ({ advice, text }) => `${text}; ${advice}`,
  );
  for (const warning of ofEngine) logger.warn(warning);
  const warnings = (): readonly string[] => [
    ...ofEngine,
    ...(files?.warnings() ?? []),
    ...(options.audit?.log.warnings() ?? []),
  ];
  const http = await createHttpServer({ ...options, warnings });
  if (filesMax !== undefined) {
    files = new OpenFilesWatch({ filesMax, clientsMax, http, node, logger });
    await files.look();
  }
  await http.listen(address.host, address.port);
  return {
    close() {
      files?.stop();
      return http.close();
    },
  };
}
