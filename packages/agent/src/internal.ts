/** What other packages of Caucus need from this one. It is not offered, and may change. */
export { type Agent, type AgentOption, createAgent } from "./agent.ts";
export type { Forwarder } from "./forwarding/forwarder.ts";
export { RegistryLink } from "./registry-link.ts";
