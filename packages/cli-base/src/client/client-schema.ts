import type { Partially } from "@caucus/base";
import {
  CLIENT_OPTIONS,
  type Client,
  createClient,
  nodeTransport,
  type Transport,
} from "@caucus/client";
import { declared } from "../options/declared-numbers.ts";
import type { AnySchema, FlagsOf } from "../options/option-schema.ts";
import { accessOptions } from "./access-options.ts";
import { ACCESS_SCHEMA } from "./access-schema.ts";

/**
 * The three nodes of `caucus demo`, any of which may be down, and the default address of `caucus
 * node`.
 */
export const DEFAULT_ENDPOINTS: readonly string[] = [
  "http://127.0.0.1:10001",
  "http://127.0.0.1:10002",
  "http://127.0.0.1:10003",
  "http://127.0.0.1:10000",
];

export const CLIENT_SCHEMA = {
  endpoint: {
    type: "endpoint-list",
    default: DEFAULT_ENDPOINTS,
    doc: "HTTP addresses of one or more nodes of the cluster, tried in turn. With a CA or a credential, host:port means https. The environment variable CAUCUS_ENDPOINT sets another default.",
  },
  json: { type: "flag", doc: "Prints JSON for programs." },
  timeoutMs: declared(
    CLIENT_OPTIONS.timeoutMs,
    "How long the command waits for responses in total.",
  ),
  profile: {
    type: "text",
    placeholder: "NAME",
    doc: "Takes addresses, CA and credential from this profile; see caucus profile.",
  },
  ...ACCESS_SCHEMA,
} as const satisfies AnySchema;

export type ClientFlags = FlagsOf<typeof CLIENT_SCHEMA>;

export function clientOf(
  flags: Pick<ClientFlags, "endpoint"> & Partially<ClientFlags>,
  adapt: (transport: Transport) => Transport = (transport) => transport,
): Client {
  const { endpoint: endpoints, timeoutMs } = flags;
  const { token, transport = nodeTransport() } = accessOptions(flags);
  return createClient({
    endpoints,
    ...(timeoutMs && { timeoutMs }),
    token,
    transport: adapt(transport),
  });
}

/** The endpoint of another member, which is reached in the same way as the given ones. */
export function endpointAt({ endpoint }: ClientFlags, address: string): string {
  return `${endpoint.some((given) => given.startsWith("https:")) ? "https" : "http"}://${address}`;
}
