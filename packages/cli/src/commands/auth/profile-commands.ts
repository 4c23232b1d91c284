/** `caucus profile set|list|delete`. */

import { existsSync, readdirSync, rmSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { CaucusError } from "@caucus/base";
import { makeDirectory, saveText } from "@caucus/base/private-files";
import {
  type CliCommand,
  defineCommand,
  defineCommandGroup,
  ExitError,
  jsonText,
  print,
  tableText,
} from "@caucus/cli-base";
import {
  CLIENT_SCHEMA,
  clientOf,
  missingProfile,
  PROFILE_FIELDS,
  profileDirectory,
  profilePath,
  readProfile,
} from "@caucus/cli-base/client";

const NAME = { name: "NAME", doc: "The name of the profile." } as const;

const SET = defineCommand({
  name: "profile set",
  summary: "tests an address, a CA and a credential, and saves them as a profile",
  about: [
    "Saves --endpoint, --ca-pin and the paths of the given files, if the cluster accepts them. Credentials in the environment are not saved. To change one option of a profile, also give --profile NAME.",
  ],
  positionals: [NAME],
  schema: CLIENT_SCHEMA,
  async run(flags, context, [name = ""], sources) {
    const path = profilePath(name, context.environment);
    const given = PROFILE_FIELDS.filter((field) => sources[field]?.kind === "flag");
    const options = Object.fromEntries(
      given.map((field) => [
        field,
        field.endsWith("File") ? resolve(`${flags[field]}`) : flags[field],
      ]),
    );
    const { endpoint, timeoutMs, token } = flags;
    await clientOf({ ...options, endpoint, timeoutMs, token }).retention();
    const profile = { ...options, endpoint: endpoint.join() };
    await save(path, jsonText(profile));
    print(
      context,
      flags,
      profile,
      `saved; use it with --profile ${name} or CAUCUS_PROFILE=${name}`,
    );
    return "ok";
  },
});

async function save(path: string, text: string): Promise<void> {
  try {
    await makeDirectory(dirname(path));
    await saveText(path, text);
  } catch (thrown) {
    throw new ExitError("failure", `can't save the profile: ${CaucusError.from(thrown).message}`);
  }
}

const LIST = defineCommand({
  name: "profile list",
  summary: "lists the saved connection profiles",
  about: ["Shows the addresses of each profile, and the file with its credential."],
  schema: { json: CLIENT_SCHEMA.json },
  async run(flags, context) {
    const directory = profileDirectory(context.environment);
    const profiles = (existsSync(directory) ? readdirSync(directory) : [])
      .flatMap((file) => /^(.+)\.json$/.exec(file)?.[1] ?? [])
      .map((name) => ({ name, ...readProfile(name, context.environment) }));
    const rows = profiles.map(({ certFile, endpoint = "", name, secretFile, tokenFile }) => [
      name,
      endpoint,
      tokenFile ?? certFile ?? secretFile ?? "none",
    ]);
    print(context, flags, { profiles }, tableText([["NAME", "ENDPOINT", "CREDENTIAL"], ...rows]));
    return "ok";
  },
});

const DELETE = defineCommand({
  name: "profile delete",
  summary: "deletes a connection profile",
  about: ["Keeps the files that the profile refers to. Its token stays valid."],
  positionals: [NAME],
  schema: {},
  async run(_flags, { environment }, [name = ""]) {
    const path = profilePath(name, environment);
    if (!existsSync(path)) throw missingProfile(name);
    rmSync(path);
    return "ok";
  },
});

export const PROFILE_COMMAND: CliCommand = defineCommandGroup({
  name: "profile",
  summary: "remembers how to reach a cluster: set, list, delete",
  about: [
    "Profiles are files in ~/.config/caucus/profiles (or below XDG_CONFIG_HOME) that only you can read. A command uses one only if --profile or CAUCUS_PROFILE names it.",
  ],
  commands: [SET, LIST, DELETE],
});
