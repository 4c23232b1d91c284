import { encodeUtf8, latin1 } from "@caucus/base";
import { foldCase } from "@caucus/kv/registry";

export type ServiceVerb = "register" | "discover";

/** Names from the first up to the second, or to the end. Each character stands for a byte of UTF-8. */
export type NameRange = readonly [from: string, to: string | null];

/** What a user or a role may do with services, as a member tells an agent. */
export type Grants = Readonly<Record<ServiceVerb, readonly NameRange[]>>;

/** An empty name stands for all services. */
export function allows(grants: Grants, verb: ServiceVerb, service: string): boolean {
  const name = latin1(encodeUtf8(foldCase(service)));
  return grants[verb].some(
    ([from, to]) => from <= name && (to === null || (name !== "" && name < to)),
  );
}
