/** One instance: its checks with their output, and its maintenance. */
import type { VNode } from "preact";
import { Facts, Hint, Panel } from "../parts/blocks.tsx";
import { hrefOf } from "../parts/route.ts";
import { useSession } from "../parts/session.ts";
import { type Live, useMay } from "../parts/use-live.ts";
import { visible } from "../parts/visible.tsx";
import { counted } from "../parts/words.ts";
import { Check } from "./check.tsx";
import { listedName, pathOf, type WholeService } from "./instances.tsx";
import { MaintenanceDialog, obstaclesOf } from "./maintenance.tsx";
import { addressText, InstanceBadge, type Listed, metaTags, Tags } from "./status.tsx";

interface InstanceViewProps {
  readonly instance: Listed;
  readonly live: Live<WholeService>;
}

export function InstanceView(props: InstanceViewProps): VNode {
  const {
    checks = [],
    id,
    maintenance,
    meta,
    node,
    nodeMaintenance,
    service,
    tags,
    weight,
  } = props.instance;
  const mayRegister = useMay({
    verb: "register",
    key: listedName(service),
  });
  const facts = {
    Status: <InstanceBadge instance={props.instance} />,
    Node: <a href={hrefOf("nodes", { node })}>{visible(node)}</a>,
    Address: addressText(props.instance),
    Weight: weight,
    Tags: tags.length > 0 ? <Tags tags={tags} /> : undefined,
    Meta: metaTags(meta),
    Maintenance: maintenance,
    "Maintenance of its node": nodeMaintenance,
  };
  return (
    <Panel
      title={
        <>
          Instance <span class="code">{visible(id)}</span>
        </>
      }
      actions={mayRegister && <Maintenance {...props} />}
      isWanted
    >
      {props.instance.isHidden && (
        <p class="notice warn">
          Its node has been down for so long that clients are no longer told of it. It comes back
          with the node.
        </p>
      )}
      <Facts of={facts} />
      {checks.length === 0 && (
        <Hint>It has no checks, so it passes for as long as its node is up.</Hint>
      )}
      {checks.map((check) => (
        <Check key={check.id} check={check} node={node} isNodeDown={props.instance.nodeDown} />
      ))}
    </Panel>
  );
}

function Maintenance({ instance, live }: InstanceViewProps): VNode {
  const { client } = useSession();
  const { id, maintenance, node, service } = instance;
  const set = (reason: string | undefined): Promise<void> =>
    client.services.setMaintenance({ service, id, node }, reason).then(live.refresh);
  const othersIn = (whole: WholeService | undefined): number =>
    whole?.instances.filter(
      (each) => pathOf(each) !== pathOf(instance) && each.status !== "critical",
    ).length ?? 0;
  const named = (
    <>
      Instance <code>{visible(id)}</code> on the node <code>{visible(node)}</code>
    </>
  );
  return (
    <MaintenanceDialog
      of={`the instance ${id} on ${node}`}
      isOn={maintenance !== undefined}
      isGrave={othersIn(live.value) === 0}
      set={set}
      read={async () => {
        const whole = await live.loadNow();
        const others = othersIn(whole);
        const now = whole.instances.find((each) => pathOf(each) === pathOf(instance));
        const obstacles = obstaclesOf(now ?? instance);
        return {
          reason: now?.maintenance,
          beginning: (
            <>
              {named} counts as critical until the maintenance ends.{" "}
              {others === 0
                ? "The service then has no instance that gets traffic."
                : `The service keeps ${counted(others, "other instance")}.`}
            </>
          ),
          ending: (
            <>
              {named}{" "}
              {obstacles === ""
                ? "gets traffic again."
                : visible(`still gets no traffic, because ${obstacles}.`)}
            </>
          ),
        };
      }}
    />
  );
}
