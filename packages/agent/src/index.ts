export { type Agent, type AgentOption, createAgent } from "./agent.ts";
export { FleetReader } from "./fleet-reader.ts";
export type { Forwarder } from "./forwarding/forwarder.ts";
export type { ForwardedRequest, ReadRequest } from "./forwarding/send-to-member.ts";
export { isForwarded } from "./members/forwarded-headers.ts";
export { isEventStream, type MemberAnswer } from "./members/relay-call.ts";
export {
  decodeRelayedRequest,
  encodeRelayed,
  FLEET_FEED,
  RELAY_MESSAGE_BYTES_MAX,
  RELAY_METHOD,
  RELAY_PATH,
  RELAY_PROTOCOL,
  type RelayedRequest,
} from "./members/relay-messages.ts";
export { RegistryLink } from "./registry-link.ts";
