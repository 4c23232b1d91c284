import { type AlarmMember, AlarmType, AlarmTypeSchema } from "../generated/rpc_pb.ts";

/** What an import must say of its source. */
export interface SourceState {
  /** Why its data may be incomplete or damaged. */
  readonly doubts: readonly string[];
  /** These are about data that is whole. */
  readonly warnings: readonly string[];
}

export function stateOfAlarms(alarms: readonly Omit<AlarmMember, "$typeName">[]): SourceState {
  const raised = (isMeant: (alarm: AlarmType) => boolean, meaning: string): string[] =>
    alarms
      .filter(({ alarm }) => alarm !== AlarmType.NONE && isMeant(alarm))
      .map(({ alarm, memberID }) => {
        const name = AlarmTypeSchema.value[alarm]?.name ?? alarm;
        return `etcd has the alarm ${name} for member ${memberID.toString(16)}${meaning}`;
      });
  return {
    doubts: raised(
      (alarm) => alarm !== AlarmType.NOSPACE,
      `: its members' data may differ, and this import reads only one of them. Compare "etcdctl endpoint hashkv --cluster", and import from a member of the majority`,
    ),
    warnings: raised(
      (alarm) => alarm === AlarmType.NOSPACE,
      ", and refuses writes. Its data is whole, but clients may be waiting to write",
    ),
  };
}
