import { durationText, problem, type Verdict, warning } from "./finding.ts";
import type { Survey } from "./survey.ts";

/** A credential is a problem if it has less time left, and its client was active within the second time. */
const URGENT_MS = 86_400_000;
const ACTIVE_MS = 300_000;

/** N106: the lists of all members as one. A client may use several members. */
export function checkCredentials({ nodes }: Survey): Verdict[] {
  const all = nodes
    .flatMap(({ expiring = [] }) => expiring)
    .sort((a, b) => b.used_ago_ms - a.used_ago_ms);
  const byClient = new Map(
    all.map((one) => [`the ${one.credential} of ${one.user} at ${one.address}`, one]),
  );
  return [...byClient]
    .sort(([, a], [, b]) => b.expires_in_ms - a.expires_in_ms)
    .map(([subject, { credential, expires_in_ms: leftMs, used_ago_ms: agoMs }]) => {
      const time = durationText(Math.abs(leftMs) / 1_000);
      const when = leftMs > 0 ? `expires in ${time}` : `expired ${time} ago`;
      const isUrgent = leftMs < URGENT_MS && agoMs + Math.min(leftMs, 0) < ACTIVE_MS;
      const text = `${subject} ${when}; it was last used ${durationText(agoMs / 1_000)} ago`;
      return (isUrgent ? problem : warning)(text, adviceFor(credential));
    });
}

function adviceFor(credential: string): string {
  if (credential === "certificate")
    return "renew it, and any CA that the client sends with it; restart a client that reads them only once";
  if (credential === "Consul token")
    return 'give its client a new one, then run "consul acl token delete"';
  const [, id] = /^token (.+)/.exec(credential) ?? [];
  return id === undefined
    ? "give its client a new one"
    : `give its client a new token of the same name (an agent one with --ttl never), then run "caucus auth token revoke ${id}"`;
}
