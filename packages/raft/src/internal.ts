/** What other packages of Caucus need from this one. It is not offered, and may change. */
export { checkedRules } from "./memory/state-rules.ts";
