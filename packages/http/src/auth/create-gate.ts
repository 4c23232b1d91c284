import { assert } from "@caucus/base";
import { uncheckedCaller } from "@caucus/node";
import type { HealthPort } from "../connections/health-port.ts";
import type { Forwarder } from "../forwarding/forwarder.ts";
import type { AccessRefusals } from "../hooks/access-refusals.ts";
import { type HttpServerConfig, raftServiceOf } from "../options.ts";
import { AgentGate } from "./agent-gate.ts";
import { type Gate, openGate } from "./gate.ts";
import { MemberGate } from "./member-gate.ts";

/** The port for health checks has no TLS, so it asks for no credential. It serves nothing else. */
export function createGate(
  config: HttpServerConfig,
  refusals: AccessRefusals,
  health: HealthPort,
  forwarder: Forwarder | undefined,
): Gate {
  const gate = gateOfMainPort(config, refusals, forwarder);
  return {
    admit: (request, demands) => (health.has(request) ? undefined : gate.admit(request, demands)),
    reveals: async (request, right) => health.has(request) || gate.reveals(request, right),
  };
}

function gateOfMainPort(
  { access, jwt, security, service }: HttpServerConfig,
  refusals: AccessRefusals,
  forwarder: Forwarder | undefined,
): Gate {
  if (security === undefined) {
    return openGate(uncheckedCaller(raftServiceOf(service)));
  }
  if (forwarder !== undefined) return new AgentGate({ forwarder, refusals, security });
  assert(access !== undefined, "a server with `security` needs `access` too");
  return new MemberGate({ access, jwt, refusals, security });
}
