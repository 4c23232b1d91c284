import { CaucusError } from "@caucus/client";
import type { ComponentChildren, VNode } from "preact";
import { Facts } from "../parts/blocks.tsx";
import { Confirm, type Plan } from "../parts/confirm.tsx";

interface MaintenanceProps {
  /** Names the node or the instance. */
  readonly of: string;
  readonly isOn: boolean;
  readonly isGrave: boolean;
  /** The reason as it is now, and what beginning a maintenance would do. */
  readonly read: () => Promise<{ reason: string | undefined; beginning: ComponentChildren }>;
  /** An undefined reason ends the maintenance. */
  readonly set: (reason: string | undefined) => Promise<void>;
  /** What ending it would do. */
  readonly ending: ComponentChildren;
}

const CHANGED = "Its maintenance has changed meanwhile. Cancel to see it.";

export function MaintenanceDialog({
  ending,
  isGrave,
  isOn,
  of,
  read,
  set,
}: MaintenanceProps): VNode {
  const plan = async (): Promise<Plan> => {
    const { beginning, reason } = await read();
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
