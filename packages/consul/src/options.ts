/** The options of Consul's API, with their defaults and checks. */

export interface ConsulOptions {
  /** The name of the one datacenter, in lower case. Default `dc1`. */
  readonly datacenter?: string;
  /** The version of Consul that clients are told. Default 1.21.0. */
  readonly version?: string;
  /** Whether a node with a secret accepts `?token=`. Default false. */
  readonly allowsTokenInUrl?: boolean;
  /** On an agent: returns the token of the clients on loopback that show none. Default none. */
  readonly defaultToken?: (() => string) | undefined;
  /** Returns for how many ms after its last contact a node that is cut off serves default reads. Default 0. */
  readonly staleMsMax?: () => number;
}

export const CONSUL_DEFAULTS: Required<ConsulOptions> = {
  datacenter: "dc1",
  version: "1.21.0",
  allowsTokenInUrl: false,
  defaultToken: undefined,
  staleMsMax: () => 0,
};

interface OptionProblem {
  readonly option: "datacenter" | "version";
  readonly allowed: string;
}

export function consulProblem(options: Required<ConsulOptions>): OptionProblem | undefined {
  if (!/^[a-z0-9_-]{1,63}$/.test(options.datacenter))
    return { option: "datacenter", allowed: "1 to 63 lower-case letters, digits, - and _" };
  if (!/^\d{1,4}\.\d{1,4}\.\d{1,4}$/.test(options.version))
    return { option: "version", allowed: `three numbers, such as ${CONSUL_DEFAULTS.version}` };
  return undefined;
}
