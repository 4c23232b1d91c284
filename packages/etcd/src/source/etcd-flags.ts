/** The flags by which a running etcd refuses clients or compacts, as far as its `/debug/vars` shows them. */
import { ETCD_RETENTION, type RetentionPolicy } from "@caucus/kv";

const NAMES = [
  "listen-client-urls",
  "listen-client-http-urls",
  "trusted-ca-file",
  "client-crl-file",
  "client-cert-allowed-hostname",
  "auto-compaction-mode",
  "auto-compaction-retention",
] as const;

/** A flag that is missing may still be set in etcd's environment. */
export type EtcdFlags = Readonly<Partial<Record<(typeof NAMES)[number], string>>>;

export function etcdFlagsIn(debugVars: string): EtcdFlags {
  const words = commandLineIn(debugVars);
  const all = new Map(
    words.map((word, at) => {
      const [, name, value = words[at + 1]] = /^--?([\w-]+)(?:=(.*))?$/s.exec(word) ?? [];
      return [name, value];
    }),
  );
  // With a file, etcd ignores its other flags.
  if (all.get("config-file")) return {};
  return Object.fromEntries(
    NAMES.flatMap((name) => (all.get(name) ? [[name, all.get(name)]] : [])),
  );
}

const UNIT_MS: Readonly<Record<string, number>> = { h: 3_600_000, m: 60_000, s: 1_000, ms: 1 };

/** The history that etcd's automatic compaction keeps, within our default limits. Undefined if it has none. */
export function retentionOf(flags: EtcdFlags): RetentionPolicy | undefined {
  const given = flags["auto-compaction-retention"] ?? "";
  const isNumber = /^\d{1,9}$/.test(given);
  if (flags["auto-compaction-mode"] === "revision")
    return isNumber && Number(given) > 0
      ? { ...ETCD_RETENTION, revisionsMax: Number(given) }
      : undefined;
  // A bare number counts hours, and anything else is a duration of Go.
  const duration = isNumber ? `${given}h` : given;
  if (!/^(\d{1,9}(\.\d+)?(h|ms|m|s)){1,4}$/.test(duration)) return undefined;
  const parts = Array.from(duration.matchAll(/([\d.]+)(h|ms|m|s)/g));
  const ageMaxMs = parts.reduce(
    (sum, [, count, unit = ""]) => sum + Number(count) * (UNIT_MS[unit] ?? 0),
    0,
  );
  return ageMaxMs >= 1 ? { ...ETCD_RETENTION, ageMaxMs: Math.round(ageMaxMs) } : undefined;
}

function commandLineIn(debugVars: string): readonly string[] {
  try {
    const { cmdline } = JSON.parse(debugVars);
    return Array.isArray(cmdline) ? cmdline.map(String) : [];
  } catch {
    return [];
  }
}
