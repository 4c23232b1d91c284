/** TLS for a client that has no CA file, but the secret of the cluster or the pin of its CA. */
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { Agent, get } from "node:https";
import type { Socket } from "node:net";
import { checkServerIdentity } from "node:tls";
import { CaucusError, parseIp } from "@caucus/base";
import type { NodeTransportOptions } from "@caucus/client";
import {
  authorityBundle,
  authorityPin,
  CLUSTER_SERVER_NAME,
  parseSecretRing,
  rootCredentials,
} from "@caucus/security";

export interface WantedTls {
  /** What the user has given as files. */
  readonly own: NodeTransportOptions;
  readonly caPin: string | undefined;
  readonly secret: string | undefined;
  /** Where the secret comes from, for messages. */
  readonly source: string;
  readonly isRoot: boolean;
}

const BUNDLE_BYTES_MAX = 65_536;
/** Leaves time to ask another node. */
const SILENCE_MS_MAX = 2_500;
/** As with the global agent of Node.js. An idle connection would hold up the rotation of its secret. */
const IDLE_MS_MAX = 5_000;

export async function derivedTls(
  { caPin, isRoot, own, secret, source }: WantedTls,
  origin: string,
  signal: AbortSignal,
): Promise<NodeTransportOptions> {
  if (caPin === undefined && !origin.startsWith("https:")) return {};
  const ring = secret === undefined ? undefined : parseSecretRing(secret, source);
  const root = ring !== undefined && isRoot ? await rootCredentials(ring) : undefined;
  if (own.ca !== undefined) return { cert: root?.cert, key: root?.key, ...own };
  const ca =
    caPin === undefined
      ? (root?.ca ?? (await authorityBundle(ring ?? [])))
      : await pinnedAuthority(caPin, origin, signal);
  // A member proves itself at any address. An agent has a certificate only for its own names.
  const agent = new Agent({
    keepAlive: true,
    timeout: IDLE_MS_MAX,
    checkServerIdentity: (name, peer) =>
      checkServerIdentity(name, peer) &&
      checkServerIdentity(new URL(origin).hostname.replace(/[[\]]/g, ""), peer),
  });
  return { ...root, ...own, ca, agent, servername: CLUSTER_SERVER_NAME };
}

/** Whoever answers is not trusted yet, so it is sent no credential, and only pinned CAs are kept. */
async function pinnedAuthority(
  caPin: string,
  origin: string,
  signal: AbortSignal,
): Promise<string> {
  const pins = caPin.toLowerCase().split(",");
  if (!pins.every((pin) => /^sha256:[\da-f]{64}$/.test(pin))) {
    const message = `--ca-pin must be sha256: and 64 hexadecimal digits, not ${JSON.stringify(caPin)}`;
    throw new CaucusError("invalid_argument", message);
  }
  if (!origin.startsWith("https:")) {
    throw new CaucusError("invalid_argument", `--ca-pin needs https, not ${origin}`);
  }
  const offered = await offeredAuthorities(origin, signal).catch((cause: NodeJS.ErrnoException) => {
    throw new CaucusError(
      "unavailable",
      `${origin} did not give its CA (${cause.code ?? cause.message})`,
      { cause },
    );
  });
  const pinned = offered.filter(({ publicKey }) => pins.includes(authorityPin(publicKey)));
  if (pinned.length > 0) return pinned.join("");
  const causes = "the secret was rotated, it belongs to another cluster, or somebody is in between";
  throw new CaucusError("unavailable", `${origin} has no CA with the given pin: ${causes}`, {
    reason: "tls",
  });
}

async function offeredAuthorities(origin: string, signal: AbortSignal): Promise<X509Certificate[]> {
  const request = get(`${origin}/api/ca`, {
    signal,
    agent: false,
    rejectUnauthorized: false,
  });
  // Counts from the lookup of a name, which only `signal` limits.
  const limit = (socket: Socket): void =>
    void socket.setTimeout(SILENCE_MS_MAX, () => request.destroy(new Error("ETIMEDOUT")));
  const isName = parseIp(new URL(origin).hostname.replace(/[[\]]/g, "")) === undefined;
  request.once("socket", (socket) => {
    if (isName) socket.once("lookup", () => limit(socket));
    else limit(socket);
  });
  request.on("error", () => {});
  const [response] = await once(request, "response");
  let text = "";
  for await (const chunk of response) {
    text += chunk;
    if (text.length > BUNDLE_BYTES_MAX) break;
  }
  if (response.statusCode !== 200) throw new Error(`HTTP status ${response.statusCode}`);
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}
