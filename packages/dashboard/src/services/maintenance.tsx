import { CaucusError, type ServiceInstance } from "@caucus/client";
import type { ComponentChildren, VNode } from "preact";
import { Facts } from "../parts/blocks.tsx";
import { Confirm, type Plan } from "../parts/confirm.tsx";

interface MaintenanceProps {
  /** Names the node or the instance. */
  readonly of: string;
  readonly isOn: boolean;
  readonly isGrave: boolean;
  /** The reason as it is now, and what beginning and ending a maintenance would do. */
  readonly read: () => Promise<{
    reason: string | undefined;
    beginning: ComponentChildren;
    ending: ComponentChildren;
  }>;
  /** An undefined reason ends the maintenance. */
  readonly set: (reason: string | undefined) => Promise<void>;
}

const CHANGED = "Its maintenance has changed meanwhile. Cancel to see it.";

/** What keeps traffic away once the maintenance has ended, as a part of a sentence. Empty if nothing does. */
export function obstaclesOf({
  checks = [],
  nodeDown,
  nodeMaintenance,
}: Partial<ServiceInstance>): string {
  const failing = checks.find(({ status }) => status === "critical");
  const obstacles = [
    nodeDown && "the node is down",
    nodeMaintenance !== undefined && "the node is in maintenance",
    failing && `the check ${failing.name} is critical`,
  ];
  return obstacles.filter(Boolean).join(" and ");
}

export function MaintenanceDialog({ isGrave, isOn, of, read, set }: MaintenanceProps): VNode {
  const plan = async (): Promise<Plan> => {
    const { beginning, ending, reason } = await read();
    return {
      question: isOn ? `End the maintenance of ${of}?` : `Take ${of} out of traffic?`,
      obstacle: isOn === (reason !== undefined) ? undefined : CHANGED,
      body: (
        <>
          <p>{isOn ? ending : beginning}</p>
          {isOn ? (
            <Facts of={{ Reason: reason }} />
          ) : (
            <label>
              Reason
              <input
                name="reason"
                maxLength={250}
                required
                pattern=".*\S.*"
                title="More than blanks"
              />
            </label>
          )}
        </>
      ),
      async act(fields) {
        // The API takes no condition, and the dialog may have been open for long.
        if ((await read()).reason !== reason) throw new CaucusError("conflict", CHANGED);
        await set(isOn ? undefined : String(fields.get("reason")).trim());
      },
    };
  };
  return (
    <Confirm
      label={isOn ? "End maintenance" : "Begin maintenance"}
      isGrave={isGrave && !isOn}
      plan={plan}
    />
  );
}
