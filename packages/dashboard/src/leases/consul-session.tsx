/** What is special about a lease that is a session of Consul. */
import type { LeaseView as Lease } from "@caucus/client";
import type { ComponentChildren, VNode } from "preact";
import { Confirm } from "../parts/confirm.tsx";
import { hrefOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { visible } from "../parts/visible.tsx";
import { counted, duration } from "../parts/words.ts";
import { Tags } from "../services/status.tsx";

type ConsulSession = NonNullable<Lease["consulSession"]>;

/** The lease of a session without a time to live has the longest one that there is. */
const TTL_MS_MAX = 9_000_000_000_000;

export function isEndless({ consulSession, ttlMs }: Lease): boolean {
  return consulSession !== undefined && ttlMs === TTL_MS_MAX;
}

/** The id of a session begins with that of its lease. Any other text is returned as it is. */
export function leaseIdOf(text: string): string {
  const parts = /^([\da-f]{8})-([\da-f]{4})-([\da-f]{4})-[\da-f]{4}-[\da-f]{12}$/i.exec(text);
  return parts === null ? text : String(BigInt(`0x${parts.slice(1).join("")}`));
}

export function sessionFacts(session: ConsulSession): Readonly<Record<string, ComponentChildren>> {
  const { behavior, checks, lockDelayMs, name, node } = session;
  return {
    Name: name,
    Node: <a href={hrefOf("nodes", { node })}>{visible(node)}</a>,
    Checks: checks.length > 0 ? <Tags tags={checks} /> : "none",
    "Its end": `${behavior}s its keys`,
    "Lock delay": duration(lockDelayMs),
  };
}

interface DestroyProps {
  readonly lease: Lease;
  readonly session: ConsulSession;
  readonly onChange: () => void;
}

export function DestroySession({ lease, onChange, session }: DestroyProps): VNode {
  const { client } = useSession();
  const { behavior, id, lockDelayMs, name, node } = session;
  return (
    <Confirm
      label="Destroy"
      question="Destroy this session?"
      isGrave
      act={() => client.leases.revoke(lease.id).then(onChange)}
    >
      <p>
        The session <code>{visible(name || id)}</code> on <code>{visible(node)}</code> ends, which{" "}
        {behavior}s {counted(lease.keyCount, "key")}. Its program may go on as the holder until it
        notices that.
        {lockDelayMs > 0 && ` Nobody can acquire those keys for ${duration(lockDelayMs)}.`}
      </p>
    </Confirm>
  );
}
