/** Where members serve the etcd API. The list of members must name that for one that is down, too. */

import {
  MEMBER_KEY_BYTES_MAX,
  NODE_ADDRESS_BYTES_MAX,
  type SetClientAddress,
} from "../model/command.ts";
import { CLIENT_ADDRESSES_KEY } from "../model/key-layout.ts";
import { STATE_LEVEL } from "../model/state-level.ts";
import type { PointReader } from "../model/state-store.ts";
import { listOf, recordCodec, struct, textField } from "../wire/field-codec.ts";
import { TO_BE_MEMBER } from "./auth/required-permission.ts";
import { type CommandFamily, done } from "./command-type.ts";
import { utf8Bytes } from "./validate-fields.ts";

type ClientAddress = Omit<SetClientAddress, "kind">;

/** More than any cluster has members. The oldest are dropped, and a running member reports again. */
const ADDRESSES_MAX = 256;

const FIELDS = {
  member: textField(MEMBER_KEY_BYTES_MAX),
  address: textField(NODE_ADDRESS_BYTES_MAX),
};
const RECORD = recordCodec("client addresses", listOf(struct<ClientAddress>(FIELDS)));

export const CLIENT_ADDRESS_COMMANDS: CommandFamily<SetClientAddress> = {
  "set-client-address": {
    number: 50,
    level: STATE_LEVEL.clientAddresses,
    isStandalone: true,
    fields: FIELDS,
    problem: ({ address, member }) =>
      utf8Bytes(member) > MEMBER_KEY_BYTES_MAX || utf8Bytes(address) > NODE_ADDRESS_BYTES_MAX
        ? `member must have at most ${MEMBER_KEY_BYTES_MAX} bytes, and address ${NODE_ADDRESS_BYTES_MAX}`
        : undefined,
    permissions: () => [TO_BE_MEMBER],
    needsDiskSpace: false,
    execute(state, counters, { address, member }) {
      const others = readAll(state).filter((each) => each.member !== member);
      const all = address === "" ? others : [...others, { member, address }];
      state.put(CLIENT_ADDRESSES_KEY, RECORD.encode(all.slice(-ADDRESSES_MAX)));
      return done(counters, 1);
    },
  },
};

/** Empty if the member with this key has reported none. @throws DecodeError */
export function readClientAddress(reader: PointReader, member: string): string {
  return readAll(reader).find((each) => each.member === member)?.address ?? "";
}

/** Whether a member has reported an address, even if it is down now. @throws DecodeError */
export function servesEtcd(reader: PointReader): boolean {
  return readAll(reader).length > 0;
}

function readAll(reader: PointReader): readonly ClientAddress[] {
  const bytes = reader.get(CLIENT_ADDRESSES_KEY);
  return bytes === undefined ? [] : RECORD.decode(bytes);
}
