/** What other packages of Caucus need from this one. It is not offered, and may change. */
export { CONSUL_DEFAULTS, type ConsulOptions, consulProblem } from "./schemas/consul-options.ts";
