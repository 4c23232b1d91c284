import { type Address, CaucusError } from "@caucus/base";
import type { DnsServer } from "@caucus/dns";
import type { Server } from "@caucus/server";
import { tokenIn } from "./agent-registry.ts";
import type { DnsSettings } from "./options/dns-schema.ts";

/** Rejects with CaucusError. Only a node that serves DNS takes the time to load it. */
export async function startDns(
  server: Server,
  addresses: readonly Address[],
  { token, ...options }: DnsSettings,
): Promise<DnsServer> {
  const { logger, registry, security } = server.config;
  if (registry === undefined)
    throw invalid("with a secret, --dns-addr on an agent needs --agent-token-file");
  if (security !== undefined && (options.role ?? token) === undefined) {
    throw invalid(
      "with a secret, --dns-addr needs --dns-role ROLE, --dns-token-file FILE or --dns-anonymous: DNS shows everybody what that role or token may discover, and the role reader may discover all services",
    );
  }
  if (security === undefined && (options.role ?? token) !== undefined) {
    const ofToken = token?.file === undefined ? "--dns-anonymous" : "--dns-token-file";
    throw invalid(`${token ? ofToken : "--dns-role"} needs a secret: add --secret-file FILE`);
  }
  const secret = token?.file === undefined ? undefined : tokenIn("--dns-token-file", token.file);
  const tokenRules = token && registry.followToken(server.stopping, secret);
  const { startDnsServer } = await import("@caucus/dns");
  const dns = await startDnsServer(registry, addresses, { ...options, tokenRules }, logger);
  const series = server.metrics.series("caucus_dns");
  const { counts } = dns;
  series.counterBy("answers_total", "Answers of DNS, by response code.", "code", () =>
    Object.entries(counts.answered),
  );
  series.counter(
    "throttled_total",
    "Answers over UDP that sent their client to TCP, because its network had reached the rate limit.",
    () => counts.throttled,
  );
  return dns;
}

function invalid(message: string): CaucusError {
  return new CaucusError("invalid_argument", message);
}
