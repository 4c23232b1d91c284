/** Variables that look as if they told a command where the cluster is, as CONSUL_HTTP_ADDR does. */
import { parseAddress } from "@caucus/base";
import { ExitError } from "../command/exit-codes.ts";
import type { Sources } from "../options/layers.ts";
import type { Environment } from "../options/read-environment.ts";
import { DEFAULT_ENDPOINTS } from "./client-schema.ts";

const GUESSED =
  /^CAUCUS_(?:(?:HTTP_|API_|SERVER_|CLUSTER_)?(?:ADDRS?|ADDRESS(?:ES)?|URLS?|URI)|HOSTS?|SERVERS?|LISTEN(?:_ADDR)?)$/;
/** A count or a switch. */
const NO_ADDRESS = /^(\d{1,2}|true|false|yes|no|on|off)$/i;
const OWN_HOSTS: readonly string[] = ["127.0.0.1", "localhost", "0.0.0.0", "::", "::1"];

/** Throws if a command would ask the default addresses, although such a variable names another. */
export function refuseGuessedVariables(sources: Sources, environment: Environment): void {
  const isOffline = [sources["dataDir"], sources["offline"]].some((one) => one?.kind === "flag");
  if (sources["endpoint"]?.kind !== "default" || isOffline) return;
  for (const [name, text] of Object.entries(environment)) {
    if (!text || !GUESSED.test(name) || NO_ADDRESS.test(text)) continue;
    if (text.split(/[,\s]+/).some((one) => isReachedAnyway(name, one, environment))) continue;
    throw new ExitError(
      "usage",
      `${name} does not choose the cluster for a command, and the default addresses may be those of another; name it with CAUCUS_ENDPOINT, --endpoint or --profile`,
    );
  }
}

/** Where a node is told to listen, the variable is no guess, so any of the defaults will do. */
function isReachedAnyway(name: string, text: string, environment: Environment): boolean {
  if (OWN_HOSTS.includes(text)) {
    const port = environment["CAUCUS_PORT"];
    return !port || isReachedAnyway(name, `localhost:${port}`, environment);
  }
  const address = parseAddress(text.replace(/^https?:\/\/|\/.*$/g, ""));
  if (address === undefined || !OWN_HOSTS.includes(address.host)) return false;
  const reached = name.includes("LISTEN") ? DEFAULT_ENDPOINTS : DEFAULT_ENDPOINTS.slice(0, 1);
  return reached.some((endpoint) => endpoint.endsWith(`:${address.port}`));
}
