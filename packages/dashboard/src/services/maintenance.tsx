import type { ComponentChildren, VNode } from "preact";
import { Confirm, type Plan } from "../parts/confirm.tsx";

interface MaintenanceProps {
  /** Names the node or the instance. */
  readonly of: string;
  readonly isOn: boolean;
  readonly isGrave: boolean;
  /** An undefined reason ends the maintenance. */
  readonly set: (reason: string | undefined) => Promise<void>;
  /** What beginning it, and ending it, would do. */
  readonly beginning: () => Promise<ComponentChildren>;
  readonly ending: ComponentChildren;
}

export function MaintenanceDialog({
  beginning,
  ending,
  isGrave,
  isOn,
  of,
  set,
}: MaintenanceProps): VNode {
  const end = (): Plan => ({
    question: `End the maintenance of ${of}?`,
    body: <p>{ending}</p>,
    act: () => set(undefined),
  });
  const begin = async (): Promise<Plan> => ({
    question: `Take ${of} out of traffic?`,
    body: (
      <>
        <p>{await beginning()}</p>
        <label>
          Reason
          <input name="reason" maxLength={250} required pattern=".*\S.*" title="More than blanks" />
        </label>
      </>
    ),
    act: (fields) => set(String(fields.get("reason")).trim()),
  });
  return isOn ? (
    <Confirm label="End maintenance" plan={end} />
  ) : (
    <Confirm label="Begin maintenance" isGrave={isGrave} plan={begin} />
  );
}
