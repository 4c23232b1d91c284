/** Combines flags, environment and profile for a command that talks to a cluster. */
import { resolve } from "node:path";
import type { Layer, RawValue } from "../options/layers.ts";
import { type AnySchema, optionName } from "../options/option-schema.ts";
import { type Environment, variableName } from "../options/read-environment.ts";
import { ACCESS_FIELDS, type AccessFlags } from "./access-schema.ts";
import { profileLayer } from "./profiles.ts";

/**
 * Once a layer has any option of `chosen`, those of `replaced` in the layers below no longer count.
 * Otherwise a token in the environment would win over `--secret-file`.
 */
const ALTERNATIVES = [
  {
    chosen: ["token", "tokenFile", "certFile", "secret", "secretFile"],
    replaced: ["token", "tokenFile", "certFile", "keyFile"],
  },
  { chosen: ["caFile", "caPin"], replaced: ["caFile", "caPin"] },
  { chosen: ["secret", "secretFile"], replaced: ["secret", "secretFile"] },
] as const;

/** A profile ranks directly below whatever names it. */
export function accessLayer(
  schema: AnySchema,
  given: readonly Layer[],
  environment: Environment,
): Layer {
  const namedAt = given.findIndex((layer) => layer.has("profile"));
  const name = given[namedAt]?.get("profile");
  const layers =
    name === undefined ? given : given.toSpliced(namedAt + 1, 0, profileLayer(name, environment));
  const merged = new Map<string, RawValue>();
  for (const layer of layers.toReversed()) {
    for (const { chosen, replaced } of ALTERNATIVES) {
      if (chosen.some((field) => layer.has(field)))
        for (const field of replaced) merged.delete(field);
    }
    for (const [field, value] of layer) merged.set(field, value);
  }
  const spec = schema["endpoint"];
  if (spec?.type !== "endpoint-list" || !ACCESS_FIELDS.some((field) => merged.has(field)))
    return merged;
  const usual = spec.default.map((endpoint) => new URL(endpoint).host);
  const { source, texts } = merged.get("endpoint") ?? { source: { kind: "default" }, texts: usual };
  const secure = (text: string): string => (text.includes("://") ? text : `https://${text.trim()}`);
  return merged.set("endpoint", { source, texts: texts.join().split(",").map(secure) });
}

/** The variables with which `caucus` in a child process is the same caller as this one. */
export function accessVariables(flags: AccessFlags): Environment {
  const variables = ACCESS_FIELDS.map((field) => {
    const value = flags[field];
    return [
      variableName(optionName(field)),
      value && field.endsWith("File") ? resolve(value) : value,
    ];
  });
  return { ...Object.fromEntries(variables), CAUCUS_PROFILE: undefined };
}
