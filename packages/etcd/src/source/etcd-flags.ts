/** The flags by which a running etcd refuses clients, as far as its `/debug/vars` shows them. */
const NAMES = [
  "listen-client-urls",
  "listen-client-http-urls",
  "trusted-ca-file",
  "client-crl-file",
  "client-cert-allowed-hostname",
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

function commandLineIn(debugVars: string): readonly string[] {
  try {
    const { cmdline } = JSON.parse(debugVars);
    return Array.isArray(cmdline) ? cmdline.map(String) : [];
  } catch {
    return [];
  }
}
