/** The flags that describe an instance. */

import { type AnySchema, ExitError, type FlagsOf } from "@caucus/cli-base";
import type { RegisterOptions } from "@caucus/client";

export const NAME = { name: "NAME", doc: "The name of the service." } as const;

/** Variables such as CAUCUS_ID and CAUCUS_PORT mean something else. */
export const TEXT = { type: "text", settableBy: "flag" } as const;
export const INTEGER = { type: "integer", settableBy: "flag" } as const;
export const FLAG = { type: "flag", settableBy: "flag" } as const;
export const TAGS = { type: "text-list", settableBy: "flag" } as const;

export const INSTANCE_SCHEMA = {
  port: { ...INTEGER, max: 65_535, doc: "The port of the instance." },
  address: {
    ...TEXT,
    placeholder: "HOST",
    defaultText: "that of the node, which must then be on the host of the first endpoint",
    doc: "The host name or IP address at which clients reach the instance.",
  },
  tag: { ...TAGS, doc: "A tag that consumers can select by." },
  meta: {
    type: "pair-list",
    settableBy: "flag",
    doc: "Metadata of the instance, such as version=2.",
  },
  weight: { ...INTEGER, max: 65_535, default: 1, doc: "The instance's share of the traffic." },
  http: { ...TEXT, placeholder: "URL", doc: "A check: the node must get 2xx from this URL." },
  tcp: {
    ...TEXT,
    placeholder: "HOST:PORT",
    doc: "A check: this address must accept a TCP connection.",
  },
  grpc: { ...TEXT, placeholder: "HOST:PORT[/SERVICE]", doc: "A check by gRPC's health protocol." },
  intervalMs: {
    ...INTEGER,
    min: 100,
    unit: "ms",
    defaultText: "10000 ms",
    doc: "How often the HTTP, TCP and gRPC checks run.",
  },
} as const satisfies AnySchema;

export type InstanceFlags = FlagsOf<typeof INSTANCE_SCHEMA>;

export function instanceOf(
  flags: InstanceFlags,
): Pick<RegisterOptions, "address" | "port" | "tags" | "meta" | "weight" | "checks"> {
  const { address, intervalMs, port, tag: tags, weight } = flags;
  const checks = (["http", "tcp", "grpc"] as const)
    .filter((type) => flags[type] !== undefined)
    .map((type) => ({ name: type, [type]: flags[type], intervalMs }));
  if (intervalMs !== undefined && checks.length === 0) {
    throw new ExitError("usage", "--interval-ms needs a check: --http, --tcp or --grpc");
  }
  const meta = Object.fromEntries(flags.meta.map((pair) => pair.split(/=(.*)/s, 2)));
  return { address, port, tags, meta, weight, checks };
}
