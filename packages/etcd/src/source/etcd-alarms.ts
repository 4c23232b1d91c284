import { type AlarmMember, AlarmType, AlarmTypeSchema } from "../generated/rpc_pb.ts";

/** What an import must say of the alarms that its source has raised. */
export function alarmWarnings(alarms: readonly Omit<AlarmMember, "$typeName">[]): string[] {
  return alarms
    .filter(({ alarm }) => alarm !== AlarmType.NONE)
    .map(({ alarm, memberID }) => {
      const name = AlarmTypeSchema.value[alarm]?.name ?? alarm;
      const raised = `etcd has the alarm ${name} for member ${memberID.toString(16)}`;
      if (alarm === AlarmType.NOSPACE)
        return `${raised}, and refuses writes. Its data is whole, but clients may be waiting to write`;
      return `${raised}: its members' data may differ, and this import reads only one of them. Compare "etcdctl endpoint hashkv --cluster", and import from a member of the majority`;
    });
}
