/** A cluster of one member with a secret, and a token of Consul that may do everything. */
import { eventually } from "@caucus/base/testing";
import { type Endpoint, RegistryCluster } from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { ConsulApi } from "../consul-api.ts";

export interface Secured extends AsyncDisposable {
  readonly cluster: RegistryCluster;
  readonly root: string;
  /** The member's API, for a client with this token or none. */
  as(token?: string, node?: Endpoint): ConsulApi;
  /** Makes a policy of this name, and a token with it. */
  tokenWith(
    Name: string,
    Rules: string,
  ): Promise<{ secret: string; accessor: string; policy: string }>;
}

export async function startSecured(flags: readonly string[] = []): Promise<Secured> {
  const cluster = await RegistryCluster.start({ secret: createSecret(), flags });
  const as = (token = "", node: Endpoint = cluster.members.node(1)) =>
    new ConsulApi(node, { "x-consul-token": token });
  try {
    const admin = as(await cluster.token("admins", "auth:manage"));
    const { SecretID: root } = await eventually("ACLs work", () =>
      admin.ok<{ SecretID: string }>("PUT acl/bootstrap", ""),
    );
    await as(root).settled();
    return {
      cluster,
      root,
      as,
      async tokenWith(Name, Rules) {
        const { ID } = await as(root).ok<{ ID: string }>("PUT acl/policy", { Name, Rules });
        const token = await as(root).ok<Record<"SecretID" | "AccessorID", string>>(
          "PUT acl/token",
          { Policies: [{ ID }] },
        );
        return { secret: token.SecretID, accessor: token.AccessorID, policy: ID };
      },
      [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
    };
  } catch (thrown) {
    await cluster[Symbol.asyncDispose]();
    throw thrown;
  }
}
