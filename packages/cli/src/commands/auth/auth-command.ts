/** `caucus auth`: who may do what in a secured cluster. */

import { printable } from "@caucus/base";
import {
  type CliCommand,
  defineCommand,
  defineCommandGroup,
  ExitError,
  print,
  tableText,
} from "@caucus/cli-base";
import { CLIENT_SCHEMA, clientOf } from "@caucus/cli-base/client";
import type { AccessQuestion } from "@caucus/client";
import { checkPrefix, LITERAL_PREFIX } from "../client/literal.ts";
import { etcdUsersSetting } from "./auth-settings.ts";
import { dateText, namesText } from "./auth-text.ts";
import { QUOTA_COMMAND } from "./quota-commands.ts";
import { ROLE_COMMAND } from "./role-commands.ts";
import { TOKEN_COMMAND } from "./token-commands.ts";
import { USER_COMMAND } from "./user-commands.ts";

const WHOAMI = defineCommand({
  name: "auth whoami",
  summary: "shows your user and its roles",
  about: ["Shows the user of your credential, its roles, and when the credential expires."],
  schema: CLIENT_SCHEMA,
  async run(flags, context) {
    const identity = await clientOf(flags).auth.whoami();
    const { expiresAtMs, roles, tokenId, user = "anonymous" } = identity;
    const rows = [
      ["user", user],
      ["roles", namesText(roles)],
      ...(tokenId === undefined ? [] : [["token", tokenId]]),
      ["expires", dateText(expiresAtMs)],
    ];
    print(context, flags, identity, tableText(rows));
    return "ok";
  },
});

const CAN = defineCommand({
  name: "auth can",
  summary: "says whether you may do something, without doing it",
  about: [
    "Prints yes, or prints why not and exits with 14. For example: caucus auth can write jobs/7",
  ],
  positionals: [
    {
      name: "ACTION",
      doc: "With KEY: read, write, delete or lock. Without KEY: a permission, such as metrics.",
    },
    { name: "KEY", doc: "The key; it need not exist.", optional: true },
  ],
  schema: {
    prefix: { type: "flag", settableBy: "flag", doc: "Checks all keys that begin with KEY." },
    literal: { ...LITERAL_PREFIX, requires: ["prefix"] },
    ...CLIENT_SCHEMA,
  },
  async run(flags, context, [action, key]) {
    if (flags.prefix && key === undefined) throw new ExitError("usage", "--prefix needs a KEY");
    if (flags.prefix) await checkPrefix(clientOf(flags), key ?? "", flags);
    // The node checks the words, and says which it knows.
    const question =
      key === undefined
        ? { right: action }
        : { verb: action, [flags.prefix ? "prefix" : "key"]: key };
    const decision = await clientOf(flags).auth.can(question as AccessQuestion);
    print(context, flags, decision, decision.allowed ? "yes" : printable(`no: ${decision.reason}`));
    return decision.allowed ? "ok" : "denied";
  },
});

const SETTINGS_COMMAND: CliCommand = defineCommand({
  name: "auth settings",
  summary: "shows or changes whether users follow etcd's RBAC rules",
  about: [
    "The setting etcd-users makes users behave as in etcd, and an import from there turns it on. A client certificate then stands for user:NAME, where NAME is its common name, whatever else it holds. Such users share their leases, and anything set for cert:NAME is ignored.",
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
    const wanted = flags.etcdUsers === "unchanged" ? undefined : flags.etcdUsers === "on";
    const isOn = await etcdUsersSetting(flags, wanted);
    print(context, flags, { etcdUsers: isOn }, `etcd-users  ${isOn ? "on" : "off"}`);
    return "ok";
  },
});

export const AUTH_COMMAND: CliCommand = defineCommandGroup({
  name: "auth",
  summary: "manages access control (RBAC): token, role, user, quota, settings, whoami, can",
  about: [
    "Whoever has the cluster secret is root, so use --secret-file to create the first token. See docs/operating/access.md.",
  ],
  commands: [
    TOKEN_COMMAND,
    ROLE_COMMAND,
    USER_COMMAND,
    QUOTA_COMMAND,
    SETTINGS_COMMAND,
    WHOAMI,
    CAN,
  ],
});
