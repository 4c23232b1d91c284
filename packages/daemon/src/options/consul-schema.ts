import { CaucusError } from "@caucus/base";
import { type AnySchema, declared, type FlagsOf, optionName } from "@caucus/cli-base";
import { CONSUL_DEFAULTS, type ConsulOptions, consulProblem } from "@caucus/consul/options";

export const CONSUL_SCHEMA = {
  datacenter: {
    type: "text",
    placeholder: "NAME",
    default: CONSUL_DEFAULTS.datacenter,
    doc: "The name of the one datacenter, in Consul's API and in DNS. Give all nodes the same one.",
  },
  consulVersion: {
    type: "text",
    placeholder: "1.N.N",
    default: CONSUL_DEFAULTS.version,
    doc: "The Consul version that the node reports to clients. Nomad and others choose their features by it.",
  },
  consulTokenInUrl: {
    type: "flag",
    doc: "With a secret, accepts ?token= in Consul's API, as older clients send it. Caucus never logs it, but a proxy may.",
  },
  consulDefaultTokenFile: {
    type: "path",
    placeholder: "FILE",
    defaultText: "none",
    appliesTo: "agent",
    doc: "With a secret: a file with the default token for Consul clients on loopback that send none. It is read again every few seconds.",
  },
  consulDiscoveryMaxStaleMs: declared(
    { default: 0, min: 0, max: Number.MAX_SAFE_INTEGER, unit: "ms" },
    "Consul's discovery_max_stale: for this long after its last contact with the leader, a node that is cut off answers default reads of the catalog and of health from its copy, instead of with 500.",
  ),
  consulConfigDir: {
    type: "path",
    placeholder: "DIR",
    defaultText: "none",
    doc: "A directory with Consul's service and check definitions, in HCL or JSON. It is read again on SIGHUP and on consul reload. Of their other settings, only dns_config.only_passing and discovery_max_stale count; caucus doctor names those that would change answers.",
  },
} as const satisfies AnySchema;

export type ConsulFlags = FlagsOf<typeof CONSUL_SCHEMA>;

/** @throws CaucusError `invalid_argument` */
export function consulSettings(flags: ConsulFlags): Required<ConsulOptions> {
  const options = {
    datacenter: flags.datacenter.toLowerCase(),
    version: flags.consulVersion,
    allowsTokenInUrl: flags.consulTokenInUrl,
    defaultToken: undefined,
    staleMsMax: () => flags.consulDiscoveryMaxStaleMs,
  };
  const problem = consulProblem(options);
  if (problem === undefined) return options;
  const flag = optionName(problem.option === "version" ? "consulVersion" : problem.option);
  const given = JSON.stringify(options[problem.option]);
  throw new CaucusError("invalid_argument", `--${flag} must be ${problem.allowed}, not ${given}`);
}
