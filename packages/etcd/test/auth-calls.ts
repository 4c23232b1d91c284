/** Random calls on users and roles, mixed with those of the users: `u1: put a` is made by u1. */
import { createSeededRng, nextInteger } from "@caucus/base";
import { createSecret, NodeSecurity, rootCredentials } from "@caucus/security";
import { ask, type ClientOptions, connect, type EtcdClient, type Transport } from "./client.ts";
import { withLiveEtcd } from "./live-etcd.ts";
import { type Member, startMember } from "./member.ts";
import { Player, type Row } from "./rows.ts";

const USERS = ["u1", "u2", "u3"];
const ROLES = ["r", "reader", "admin"];
/** No two begin with the same key: etcd may then keep two permissions on one range. */
const GRANTED = [
  "key=a",
  "key=b range_end=c",
  "key=c range_end=d",
  "key=cc range_end=%00",
  "key=%00 range_end=%00",
];
const USED = ["a", "aa", "b", "c", "z", "b..c", "b..d", "a..c", "c..%00", "%00..%00"];
const SET_UP = [
  "UserAdd name=root password=secret",
  "RoleAdd name=root",
  "UserGrantRole user=root role=root",
  "AuthEnable",
];

/** Like a client of etcd, it signs in again when its token is refused, if it knows a password. */
export class UsersPlayer {
  readonly #connect: (token?: string) => EtcdClient;
  readonly #passwords = new Map<string, string>();
  readonly #clients = new Map<string, EtcdClient>();

  /** `first` may manage users before there is a root. */
  constructor(connectWith: (token?: string) => EtcdClient, first: EtcdClient) {
    this.#connect = connectWith;
    this.#clients.set("first", first);
  }

  async play(line: string): Promise<string> {
    const [, name = SET_UP.includes(line) ? "first" : "root", call = ""] =
      /^(?:(\w+): )?(.*)$/.exec(line) ?? [];
    const attempt = async () => {
      const client = this.#clients.get(name);
      return client === undefined ? "(16) not signed in" : new Player(client).play(call);
    };
    let answer = await attempt();
    if (answer.startsWith("(16)") && (await this.#signIn(name))) answer = await attempt();
    const [, verb, user = "", password] =
      /^User(Add|ChangePassword|Delete) name=(\w+)(?: password=(\w+))?/.exec(call) ?? [];
    if (verb !== undefined && answer.startsWith("#")) {
      if (password === undefined) this.#passwords.delete(user);
      else this.#passwords.set(user, password);
    }
    return answer;
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }

  async #signIn(name: string): Promise<boolean> {
    const password = this.#passwords.get(name);
    if (password === undefined) return false;
    const stranger = this.#connect();
    const { token } = await ask(stranger, "Authenticate", { name, password });
    for (const client of [stranger, this.#clients.get(name)]) client?.close();
    this.#clients.set(name, this.#connect(String(token)));
    return true;
  }
}

function randomCalls(seed: number, count: number): string[] {
  const rng = createSeededRng(seed);
  const pick = <T>(among: readonly T[]) => among[nextInteger(rng, among.length)] as T;
  const [user, role] = [() => pick(USERS), () => pick(ROLES)];
  const makers: [weight: number, make: () => string][] = [
    [4, () => `UserAdd name=${user()} password=p`],
    [1, () => `UserChangePassword name=${user()} password=${pick(["p", "q"])}`],
    [1, () => `UserDelete name=${pick([...USERS, "root"])}`],
    [8, () => `UserGrantRole user=${user()} role=${pick([...ROLES, ...ROLES, ...ROLES, "root"])}`],
    [4, () => `UserRevokeRole name=${user()} role=${pick([...ROLES, "root", "root"])}`],
    [5, () => `RoleAdd name=${role()}`],
    [1, () => `RoleDelete role=${pick([...ROLES, "root"])}`],
    [
      12,
      () =>
        `RoleGrantPermission name=${role()} perm( ${pick(GRANTED)} permType=${pick(["READ", "WRITE", "READWRITE"])} )`,
    ],
    [8, () => `RoleRevokePermission role=${role()} ${pick(GRANTED)}`],
    [
      12,
      () =>
        pick(["", `${user()}: `]) +
        pick(["UserList", "RoleList", `UserGet name=${user()}`, `RoleGet role=${role()}`]),
    ],
    [2, () => `${user()}: RoleAdd name=${role()}`],
    [15, () => `${user()}: range ${pick(USED)}`],
    [10, () => `${user()}: put ${pick(USED.slice(0, 5))}${pick(["", " prev_kv"])}`],
    [6, () => `${user()}: del ${pick(USED)}${pick(["", " prev_kv"])}`],
    [
      8,
      () =>
        `${user()}: txn if( ${pick(USED)} ) do( range ${pick(USED)} ) else( del ${pick(USED)} )`,
    ],
  ];
  const weighted = makers.flatMap(([weight, make]) => Array(weight).fill(make));
  return [...SET_UP, ...Array.from({ length: count }, () => pick(weighted)())];
}

/** What the installed etcd answers. */
export function randomAuthRows(seed: number, count: number): Promise<Row[]> {
  return withLiveEtcd(async (_player, port) => {
    const connectWith = (token?: string) =>
      connect("grpc", port, token ? { metadata: { token } } : {});
    const player = new UsersPlayer(connectWith, connectWith());
    const rows: Row[] = [];
    for (const call of randomCalls(seed, count))
      rows.push({ id: `${rows.length + 1}`, call, answer: await player.play(call) });
    player.close();
    return rows;
  });
}

export interface SecuredMember extends Member {
  readonly root: NonNullable<ClientOptions["tls"]>;
  player(transport: Transport): UsersPlayer;
}

export async function startSecuredMember(): Promise<SecuredMember> {
  const ring = [createSecret()] as const;
  const member = await startMember({ node: { security: await NodeSecurity.create({ ring }) } });
  const root = await rootCredentials(ring);
  const player = (by: Transport) =>
    new UsersPlayer(
      (token) =>
        member.connect(by, { tls: { ca: root.ca }, ...(token && { metadata: { token } }) }),
      member.connect(by, { tls: root }),
    );
  return Object.assign(member, { root, player });
}
