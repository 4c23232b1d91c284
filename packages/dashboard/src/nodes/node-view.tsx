/** One node: its own checks, its maintenance, the instances that run on it, and its history. */
import type { ServiceInstance, ServiceNode } from "@caucus/client";
import type { VNode } from "preact";
import { Badge, Facts, Hint, Panel, Show, type Tone } from "../parts/blocks.tsx";
import { LongList } from "../parts/long-list.tsx";
import { hrefOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { every, useLive, useMay } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted } from "../parts/words.ts";
import { Check } from "../services/check.tsx";
import { MaintenanceDialog } from "../services/maintenance.tsx";
import { ServiceHistory, useHistory } from "../services/service-history.tsx";
import {
  addressText,
  Counts,
  InstanceBadge,
  metaTags,
  STATUSES,
  Tags,
} from "../services/status.tsx";

const EVERY_MS = 5_000;

const TONES: Readonly<Record<ServiceNode["state"], Tone>> = {
  up: "good",
  restarting: "warn",
  down: "bad",
  external: "quiet",
};

interface NodeViewProps {
  readonly node: ServiceNode;
  readonly onChange: () => void;
}

export function NodeBadge({ node: { maintenance, state } }: Pick<NodeViewProps, "node">): VNode {
  if (maintenance !== undefined && state !== "down") return <Badge tone="quiet">maintenance</Badge>;
  return <Badge tone={TONES[state]}>{state}</Badge>;
}

export function NodeView({ node, onChange }: NodeViewProps): VNode {
  const { client } = useSession();
  const { address, checks, maintenance, meta, name } = node;
  const mayRegister = useMay({ verb: "register", prefix: "" });
  const live = useLive((signal) => client.services.instancesOn(name, { signal }), every(EVERY_MS), [
    name,
  ]);
  const history = useHistory({ node: name }, JSON.stringify(node));
  const refresh = (): void => {
    onChange();
    live.refresh();
  };
  return (
    <div class="stack">
      <Panel
        title={
          <>
            Node <span class="code">{visible(name)}</span>
          </>
        }
        actions={mayRegister && <Maintenance node={node} onChange={refresh} />}
      >
        <Facts
          of={{
            State: <NodeBadge node={node} />,
            Address: address,
            Meta: metaTags(meta),
            Maintenance: maintenance,
          }}
        />
        {checks.map((check) => (
          <Check key={check.id} check={check} node={name} events={history.value ?? []} />
        ))}
      </Panel>
      <Panel title="What runs on it" actions={<Counts of={node} />}>
        <Show live={live}>{(instances) => <Instances instances={instances} />}</Show>
      </Panel>
      <ServiceHistory title="History" live={history} />
    </div>
  );
}

function Instances({ instances }: { readonly instances: readonly ServiceInstance[] }): VNode {
  if (instances.length === 0) return <Hint>No service is registered on this node.</Hint>;
  const sorted = STATUSES.flatMap((status) => instances.filter((each) => each.status === status));
  return (
    <div class="short">
      <LongList label="Instances" items={sorted} keyOf={({ id }) => id}>
        {(each) => (
          <a
            class="row instance"
            href={hrefOf("services", {
              service: each.service,
              instance: `${each.node}/${each.id}`,
            })}
          >
            <span class="name">{visible(each.service)}</span>
            <span class="faint">{visible(each.id)}</span>
            <span class="code faint">{visible(addressText(each))}</span>
            <Tags tags={each.tags} />
            <InstanceBadge instance={each} />
          </a>
        )}
      </LongList>
    </div>
  );
}

function Maintenance({ node, onChange }: NodeViewProps): VNode {
  const { client } = useSession();
  const { critical, maintenance, name, passing, warning } = node;
  const set = (reason: string | undefined): Promise<void> =>
    client.services.setNodeMaintenance(name, reason).then(onChange);
  return (
    <MaintenanceDialog
      of="node"
      isOn={maintenance !== undefined}
      isGrave={passing + warning > 0}
      set={set}
      beginning={
        <>
          Every instance on <code>{visible(name)}</code> counts as critical until the maintenance
          ends. It has {counted(passing + warning + critical, "instance")}.
        </>
      }
      ending={
        <>
          The instances on <code>{visible(name)}</code> get traffic again, if their checks pass and
          they have no maintenance of their own.
        </>
      }
    />
  );
}
