import { type CliCommand, defineCommand, print } from "@caucus/cli-base/internal";
import {
  accessOptions,
  askNodes,
  CLIENT_SCHEMA,
  type ClientFlags,
} from "@caucus/cli-base/internal/client";

interface SettingsFlags extends ClientFlags {
  readonly etcdUsers: "on" | "off" | "unchanged";
}

export const SETTINGS_COMMAND: CliCommand = defineCommand<SettingsFlags>({
  name: "auth settings",
  summary: "shows or changes how the whole cluster treats users",
  about: [
    "With etcd-users, a client certificate is the user:NAME with its common name, whatever else it holds, and those users share their leases, as in etcd. What was set for cert:NAME then does not count. An import from etcd turns it on.",
  ],
  schema: {
    etcdUsers: {
      type: "choice",
      choices: ["on", "off", "unchanged"],
      default: "unchanged",
      settableBy: "flag",
      doc: "Turns the setting on or off.",
    },
    ...CLIENT_SCHEMA,
  },
  async run(flags, context) {
    const { endpoint, etcdUsers, timeoutMs } = flags;
    const request = { ...accessOptions(flags), timeoutMs, path: "/api/auth/settings" };
    if (etcdUsers !== "unchanged")
      await askNodes(endpoint, {
        ...request,
        method: "PUT",
        body: { etcd_users: etcdUsers === "on" },
      });
    const { etcd_users: isOn } = await askNodes<{ etcd_users: boolean }>(endpoint, request);
    print(context, flags, { etcdUsers: isOn }, `etcd-users  ${isOn ? "on" : "off"}`);
    return "ok";
  },
});
