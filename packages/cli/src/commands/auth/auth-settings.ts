import { accessOptions, askNodes, type ClientFlags } from "@caucus/cli-base/client";

/** Whether the cluster follows etcd's rules for users. With `wanted`, that is set first. */
export async function etcdUsersSetting(flags: ClientFlags, wanted?: boolean): Promise<boolean> {
  const { endpoint, timeoutMs } = flags;
  const request = { ...accessOptions(flags), timeoutMs, path: "/api/auth/settings" };
  if (wanted !== undefined)
    await askNodes(endpoint, { ...request, method: "PUT", body: { etcd_users: wanted } });
  return (await askNodes<{ etcd_users: boolean }>(endpoint, request)).etcd_users;
}
