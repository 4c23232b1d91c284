/** Lists of instances, which include those that are hidden from discovery. */
import type { Client, ServiceInstance, ServiceSummary } from "@caucus/client";
import type { VNode } from "preact";
import { Name } from "../parts/blocks.tsx";
import { LongList } from "../parts/long-list.tsx";
import { hrefOf } from "../parts/route.ts";
import { visible } from "../parts/visible.tsx";
import { isOwnApi } from "./announced.ts";
import { addressText, InstanceBadge, type Listed, STATUSES, Tags } from "./status.tsx";

export function pathOf({ id, node }: ServiceInstance): string {
  return `${node}/${id}`;
}

/** The registry lowers only the letters of ASCII, so `Ärzte` and `ärzte` are two services. */
export function listedName(service: string): string {
  return service.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
}

/** The worst come first. */
export function listed(
  shown: readonly ServiceInstance[],
  hidden: readonly ServiceInstance[],
): readonly Listed[] {
  return [
    ...hidden.map((each) => ({ ...each, isHidden: true })),
    ...STATUSES.flatMap((status) => shown.filter((each) => each.status === status)),
  ];
}

export type WholeService = ServiceSummary & { readonly instances: readonly Listed[] };

export async function readService(
  client: Client,
  name: string,
  signal: AbortSignal,
): Promise<WholeService> {
  const service = await client.services.show(name, { signal });
  const hidden = service.hidden
    ? (await client.services.show(name, { hidden: true, signal })).instances
    : [];
  return { ...service, instances: listed(service.instances, hidden) };
}

interface InstancesProps {
  readonly instances: readonly Listed[];
  /** What a row shows beside the id. */
  readonly beside: "node" | "service";
  /** As `NODE/ID`. */
  readonly chosen?: string | undefined;
  /** Further parameters of the links. */
  readonly place?: Readonly<Record<string, string>>;
}

export function Instances({ beside, chosen, instances, place }: InstancesProps): VNode {
  const hasTags = instances.some((each) => each.tags.length > 0 || isOwnApi(each));
  return (
    <div class="short">
      <LongList label="Instances" items={instances} keyOf={pathOf} chosen={chosen}>
        {(each) => (
          <a
            class={hasTags ? "row instance tagged" : "row instance"}
            href={hrefOf("services", { service: each.service, ...place, instance: pathOf(each) })}
            aria-current={pathOf(each) === chosen ? "true" : undefined}
          >
            <Name text={each.id} />
            <span class="faint">{visible(each[beside])}</span>
            <span class="code faint">{visible(addressText(each))}</span>
            {hasTags &&
              (isOwnApi(each) ? (
                <span class="tags faint">the node's own API</span>
              ) : (
                <Tags tags={each.tags} />
              ))}
            <InstanceBadge instance={each} />
          </a>
        )}
      </LongList>
    </div>
  );
}
