/** The loads of `npm run bench memory`, each of which runs until its mix ends. */
import { randomBytes } from "node:crypto";
import type { Readable } from "node:stream";
import { finished } from "node:stream/promises";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { SlowDownload } from "../slow/downloads.ts";
import type { Draw } from "../wide/input.ts";
import {
  type Client,
  ConsulClient,
  GatewayClient,
  GrpcClient,
  OwnClient,
  type Port,
  Refusal,
} from "./ways.ts";

/** The keys are numbered from 100,000. Their values repeat `character`, or else are random text. */
export type Keys = readonly [prefix: string, keys: number, bytes: number, character?: string];

export const STORED = { big: ["big/", 480, 500_000], small: ["small/", 100_000, 1_000] } as const;
/** These are written before each mix that has the load of their name. */
export const KEYS_OF_LOADS = {
  deletion: ["doomed/", 100_000, 100],
  tiny: ["t", 90_000, 1, "1"],
  // JSON has six bytes for this character.
  escaped: ["escaped/", 20, 1_300_000, "\u0001"],
} as const;

const ADDRESSES = 4;
const SLOW_BYTES_PER_SECOND = 50_000;
const TLS_CLIENTS_PER_TURN = 100;
const RETRY_PAUSE_MS = 500;
const VALUE: Buffer = randomBytes(1_400_000);

export interface Ports {
  readonly member: Port;
  readonly etcd: Port;
  readonly agent: Port;
}

export const WAYS: readonly (readonly [keyof Ports, new (port: Port, from: string) => Client])[] = [
  ["etcd", GrpcClient],
  ["etcd", GatewayClient],
  ["member", OwnClient],
  ["member", ConsulClient],
  ["agent", OwnClient],
  ["agent", ConsulClient],
];
const [ONLY_GRPC, ONLY_ETCD, WITH_MANY_WATCHES] = [1, 2, 3];

/** The clients of one mix, and what they were told. */
export class Mix {
  answered = 0;
  /** How often each was seen, by its text without the numbers. */
  readonly refusals: Map<string, number> = new Map();
  readonly failures: Map<string, number> = new Map();
  /** That of the store when the mix began. */
  readonly revision: number;
  readonly ended: Promise<void>;
  isOver = false;
  readonly #ports: Ports;
  readonly #draw: Draw;

  constructor(ports: Ports, draw: Draw, revision: number, seconds: number) {
    [this.#ports, this.#draw, this.revision] = [ports, draw, revision];
    this.ended = sleep(1_000 * seconds).then(() => {
      this.isOver = true;
    });
  }

  below(count: number): number {
    return Math.floor(count * (this.#draw.fractions(1)[0] as number));
  }

  /** The prefix of 10 ** `digits` stored keys, or of as many as there are. */
  prefixOf([prefix, keys]: Keys, digits: number): string {
    return `${prefix}${100_000 + this.below(keys)}`.slice(0, prefix.length + 6 - digits);
  }

  /** So many clients repeat their request until the mix ends. They take turns in the first `ways`. */
  async crowd(count: number, ask: Ask, ways: number = WAYS.length): Promise<void> {
    const first = this.below(ways);
    const run = async (at: number): Promise<void> => {
      while (!this.isOver) await this.once(ask, (first + at) % ways, at);
    };
    const running: Promise<void>[] = [];
    while (running.length < count) {
      running.push(run(running.length));
      // Thousands of TLS clients at once would keep this process silent for longer than a node waits for a handshake.
      if (this.#ports.member.usesTls && running.length % TLS_CLIENTS_PER_TURN === 0)
        await nextTurn();
    }
    await Promise.all(running);
  }

  async once(ask: Ask, way: number = this.below(WAYS.length), at = 0): Promise<void> {
    const [to, WayClient] = WAYS[way] as (typeof WAYS)[number];
    const address = `127.0.0.${1 + (Math.floor(at / WAYS.length) % ADDRESSES)}`;
    const client = new WayClient(this.#ports[to], address);
    try {
      await ask(client, at);
      this.answered++;
    } catch (error) {
      const seen = error instanceof Refusal ? this.refusals : this.failures;
      const said = `${to}, ${WayClient.name}: ${(error as Error).message.slice(0, 300)}`;
      const text = said.replace(/\d{4,}/g, "N");
      seen.set(text, (seen.get(text) ?? 0) + 1);
      await sleep(RETRY_PAUSE_MS);
    } finally {
      client.close();
    }
  }

  /** Reads until the answer or the mix ends. */
  async follow(opening: Promise<Readable>, isSlow = false): Promise<void> {
    const slow = isSlow ? new SlowDownload(opening, SLOW_BYTES_PER_SECOND) : undefined;
    const read = opening.then((answer) => finished(slow ? answer : answer.resume()));
    await Promise.race([read, this.ended]).finally(() => slow?.stop());
  }
}

type Ask = (client: Client, at: number) => Promise<unknown>;

async function whole(opening: Promise<Readable>): Promise<void> {
  await finished((await opening).resume());
}

const { big, small } = STORED;
const { deletion, escaped, tiny } = KEYS_OF_LOADS;

export const LOADS: Readonly<Record<string, (mix: Mix) => Promise<void>>> = {
  sorted: (mix) =>
    mix.crowd(
      4,
      (client, at) =>
        whole(client.list(at < 2 ? mix.prefixOf(big, 1 + mix.below(3)) : "small/1", true)),
      ONLY_ETCD,
    ),
  puts: (mix) =>
    mix.crowd(250, (client, at) =>
      whole(client.put(`hot/${at}`, at % 5 === 0 ? VALUE : VALUE.subarray(0, 500_000))),
    ),
  gets: (mix) =>
    mix.crowd(500, (client) => {
      const key = mix.prefixOf(big, 0);
      return whole(mix.below(2) === 0 ? client.get(key) : client.list(key));
    }),
  lists: (mix) =>
    mix.crowd(60, (client) => {
      const kind = mix.below(3);
      if (kind === 0) return whole(client.transact(mix.prefixOf(small, 3)));
      return whole(client.list(kind === 1 ? mix.prefixOf(small, 4) : mix.prefixOf(big, 1)));
    }),
  /** An object for a record would take a hundred times its bytes. */
  tiny: (mix) =>
    mix.crowd(600, (client, at) =>
      whole(
        at % 25 === 0
          ? client.list(mix.prefixOf(tiny, 4 + mix.below(2)), true)
          : client.transact(mix.prefixOf(tiny, 3)),
      ),
    ),
  escaped: (mix) =>
    mix.crowd(60, (client) => {
      const [kind, key] = [mix.below(7), mix.prefixOf(escaped, 0)];
      if (kind === 0) return mix.follow(client.watch(mix.prefixOf(escaped, 1), 1), true);
      if (kind < 3) return whole(client.list(mix.prefixOf(escaped, 1)));
      return whole(kind < 4 ? client.get(key) : client.transact(key));
    }),
  slow: (mix) =>
    mix.crowd(200, (client, at) =>
      mix.follow(client.list(at % 5 === 0 ? mix.prefixOf(big, 2) : mix.prefixOf(small, 4)), true),
    ),
  /** Some replay the large values, and the others follow the puts. */
  watches: (mix) =>
    mix.crowd(200, (client, at) => {
      const isReplay = at % 5 === 0;
      const prefix = isReplay ? mix.prefixOf(big, 2) : `hot/${at}`;
      return mix.follow(client.watch(prefix, isReplay ? 1 : mix.revision), at % 7 < 3);
    }),
  "idle-watches": (mix) =>
    mix.crowd(
      100,
      (client, at) => mix.follow((client as GrpcClient).watch(`idle/${at}/`, mix.revision, 1_000)),
      ONLY_GRPC,
    ),
  /** Their events are too short to count as large messages. */
  "stalled-watches": async (mix) => {
    const stall: Ask = (client) =>
      (client as GrpcClient | GatewayClient | OwnClient)
        .stall("shared/", 1_000)
        .then(() => mix.ended);
    const put: Ask = (client) =>
      whole(client.put("shared/key", VALUE.subarray(0, 15_000))).then(() => sleep(500));
    // A node opens no further watches for a client that is behind, so the events begin later.
    const putting = sleep(5_000).then(() => mix.crowd(1, put));
    await Promise.all([mix.crowd(24, stall, WITH_MANY_WATCHES), putting]);
  },
  /** Each has a connection of its own, also through the agent, and replays more than that can hold. */
  "slow-watches": (mix) =>
    mix.crowd(2_400, (client) => mix.follow(client.watch(mix.prefixOf(small, 3), 1), true)),
  connections: (mix) =>
    mix.crowd(6_000, (client, at) => mix.follow(client.watch(`idle/${at}/`, mix.revision))),
  calls: (mix) =>
    mix.crowd(
      16,
      (client) => {
        const open = (): Promise<void> => mix.follow(client.watch("idle/", mix.revision));
        return Promise.allSettled(Array.from({ length: 1_000 }, open)).then(() => mix.ended);
      },
      ONLY_GRPC,
    ),
  backup: (mix) => mix.crowd(2, (client) => mix.follow(client.backup())),
  deletion: (mix) => mix.once((client) => whole(client.remove(deletion[0]))),
};
