import type { ComponentChildren, VNode } from "preact";
import { Confirm } from "../parts/confirm.tsx";

interface MaintenanceProps {
  readonly of: "node" | "instance";
  readonly isOn: boolean;
  readonly isGrave: boolean;
  /** An undefined reason ends the maintenance. */
  readonly set: (reason: string | undefined) => Promise<void>;
  /** What beginning it, and ending it, would do. */
  readonly beginning: ComponentChildren;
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
  return isOn ? (
    <Confirm
      key="end"
      label="End maintenance"
      question="End the maintenance?"
      act={() => set(undefined)}
    >
      <p>{ending}</p>
    </Confirm>
  ) : (
    <Confirm
      key="begin"
      label="Begin maintenance"
      question={`Take this ${of} out of traffic?`}
      isGrave={isGrave}
      act={(fields) => set(String(fields.get("reason")))}
    >
      <p>{beginning}</p>
      <label>
        Reason
        <input name="reason" maxLength={250} required />
      </label>
    </Confirm>
  );
}
