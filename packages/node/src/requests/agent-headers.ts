/** Headers by which an agent and a member agree on whom to ask next. */

/** In a request: the agent can ask another member, so one that is cut off should not wait for a leader. */
export const ASKS_OTHERS_HEADER = "caucus-asks-others";
/** In the refusal of such a request: for how many more ms the agent should look for a member with a leader. */
export const RETRY_FOR_HEADER = "caucus-retry-for-ms";
/** In the refusal of such a request: the cause lies with this member, which is new, removed, paused or behind. */
export const TRY_ANOTHER_HEADER = "caucus-try-another";
/** The value of that header, in the refusal of any request, if the member has certainly not executed it. */
export const NOT_APPLIED_HERE = "not-applied";
/** In an answer with status 500 that is the client's fault, as Consul gives for an invalid session. */
export const CLIENT_FAULT_HEADER = "caucus-client-fault";

/** On an agent's question about a client: that client has come to `/v1`, where the anonymous token counts. */
export const FOR_CONSUL_HEADER = "caucus-for-consul";
/** H106: on a command that an agent makes for a client, the agent's own token. */
export const AGENT_TOKEN_HEADER = "caucus-agent-token";
/** V35: on a read of the feed, the newest state level that the agent knows. Agents before 0.11.0 send none. */
export const KNOWN_LEVEL_HEADER = "caucus-known-level";
