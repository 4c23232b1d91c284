import { assert } from "@caucus/base";
import { uncheckedCaller } from "@caucus/node";
import type { HealthPort } from "../health-port.ts";
import { type HttpServerConfig, raftServiceOf } from "../options.ts";
import type { AccessRefusals } from "./access-refusals.ts";
import { type Gate, openGate } from "./gate.ts";
import { MemberGate } from "./member-gate.ts";

/** The port for health checks has no TLS, so it asks for no credential. It serves nothing else. */
export function createGate(
  config: HttpServerConfig,
  refusals: AccessRefusals,
  health: HealthPort,
): Gate {
  const gate = gateOfMainPort(config, refusals);
  return {
    admit: (request, demands) => (health.has(request) ? undefined : gate.admit(request, demands)),
    reveals: async (request, right) => health.has(request) || gate.reveals(request, right),
  };
}

function gateOfMainPort(
  { access, jwt, security, service }: HttpServerConfig,
  refusals: AccessRefusals,
): Gate {
  if (security === undefined) {
    return openGate(uncheckedCaller(raftServiceOf(service)));
  }
  assert(access !== undefined, "a server with `security` needs `access` too");
  return new MemberGate({ access, jwt, refusals, security });
}
