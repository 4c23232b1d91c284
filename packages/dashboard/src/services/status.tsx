import type { ServiceInstance, ServiceSummary } from "@caucus/client";
import type { VNode } from "preact";
import { Badge, type Tone } from "../parts/blocks.tsx";
import { visible } from "../parts/visible.tsx";
import { number } from "../parts/words.ts";

type Status = ServiceInstance["status"];

export interface Listed extends ServiceInstance {
  /** Its node has been down for so long that clients are no longer told of it. */
  readonly isHidden?: boolean;
}

export const STATUSES: readonly Status[] = ["critical", "warning", "passing"];
export const TONES: Readonly<Record<Status, Tone>> = {
  passing: "good",
  warning: "warn",
  critical: "bad",
};

/** Says why it is critical, if no check is the reason. */
export function InstanceBadge({ instance }: { readonly instance: Listed }): VNode {
  if (instance.isHidden) return <Badge tone="bad">hidden</Badge>;
  if (instance.nodeDown) return <Badge tone="bad">node down</Badge>;
  if ((instance.maintenance ?? instance.nodeMaintenance) !== undefined)
    return <Badge tone="quiet">maintenance</Badge>;
  return <Badge tone={TONES[instance.status]}>{instance.status}</Badge>;
}

export function Counts({ of }: { readonly of: Pick<ServiceSummary, Status | "hidden"> }): VNode {
  return (
    <>
      {of.hidden !== undefined && <Badge tone="bad">{number(of.hidden)} hidden</Badge>}
      {STATUSES.filter((status) => of[status] > 0).map((status) => (
        <Badge key={status} tone={TONES[status]}>
          {number(of[status])} {status}
        </Badge>
      ))}
    </>
  );
}

export function Tags({ tags }: { readonly tags: readonly string[] }): VNode {
  return (
    <span class="tags">
      {[...new Set(tags)].map((tag) => (
        <span key={tag}>{visible(tag)}</span>
      ))}
    </span>
  );
}

/** Undefined if there is none, so that `Facts` leaves it out. */
export function metaTags(meta: ServiceInstance["meta"]): VNode | undefined {
  const tags = Object.entries(meta).map((pair) => pair.join("="));
  return tags.length > 0 ? <Tags tags={tags} /> : undefined;
}

export function addressText({ address, port }: ServiceInstance): string {
  if (port === 0) return address;
  if (/^[\w.-]+$/.test(address)) return `${address}:${port}`;
  // Any other address than a host, such as a URL, is shown as it was given.
  return /^[\da-f.]*(:[\da-f.]*){2,}$/i.test(address)
    ? `[${address}]:${port}`
    : `${address}, port ${port}`;
}
