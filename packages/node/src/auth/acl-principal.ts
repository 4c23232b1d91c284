import { hash } from "node:crypto";
import type { Principal } from "@caucus/kv";

/** The principal of whoever shows this secret of Consul, whether or not a token has it. */
export function aclPrincipalOf(secret: string): Extract<Principal, { kind: "acl" }> {
  return { kind: "acl", hash: hash("sha256", secret) };
}
