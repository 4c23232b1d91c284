/** Inputs for a session: what real peers have sent, and random changes to that. */
import { readFileSync } from "node:fs";
import { inflateSync } from "node:zlib";
import { nextInteger, type Rng } from "@caucus/base";
import { PREFACE } from "../src/wire/frames.ts";
import { frame, framesIn, type RawFrame, u32 } from "./raw-frames.ts";

export interface Sample {
  /** The role of the session that receives the bytes. */
  readonly isClient: boolean;
  readonly bytes: Buffer;
  /** Decides what the user of the session does. */
  readonly seed: number;
}

const FIXTURE = new URL("./fixtures/traffic.json", import.meta.url);

/** All that etcdctl, etcd, gRPC for C, grpc-js and nghttp2 have sent on one connection each. */
export const RECORDED: readonly Sample[] = JSON.parse(readFileSync(FIXTURE, "utf8")).map(
  ({ deflated, isClient }: { deflated: string; isClient: boolean }, seed: number) => {
    return { isClient, bytes: inflateSync(Buffer.from(deflated, "base64")), seed };
  },
);

const SAMPLE_BYTES_MAX = 150_000;
const EDGES = [0, 1, 2, 3, 5, 7, 127, 255, 16_384, 65_535, 2 ** 24, 2 ** 31 - 1, 2 ** 32 - 1];

/** Changes whole frames, so that most of the result is still read, and now and then single bytes. */
export function mutated(sample: Sample, others: readonly Sample[], rng: Rng): Sample {
  const below = (bound: number) => nextInteger(rng, bound);
  const pick = <T>(from: readonly T[]) => from[below(from.length)] as T;
  const edge = () => u32(pick(EDGES));
  const frames = framesIn(Buffer.from(sample.bytes));
  const invented = (): RawFrame => {
    const parts = [[], [edge()], [edge(), edge()], [Uint8Array.of(0, below(8)), edge()]];
    const [flags, id] = [pick([0, 0, 1, 4, 5]), pick([0, 0, 1, 1, 3, 5, 15])];
    return { type: below(11), flags, id, payload: Buffer.concat(pick(parts)) };
  };
  const insert = (...added: RawFrame[]) => frames.splice(1 + below(frames.length), 0, ...added);
  const changes: ((it: RawFrame) => unknown)[] = [
    () => insert(invented()),
    () => insert({ ...(pick(framesIn(Buffer.from(pick(others).bytes))) ?? invented()) }),
    () => frames.splice(1 + below(frames.length), 1 + below(3)),
    (it) => insert(...Array.from({ length: pick([1, 1, 5, 70]) }, () => ({ ...it }))),
    (it) => (it.type = below(11)),
    (it) => (it.flags ^= pick([1, 4, 8, 32])),
    (it) => (it.id = pick([0, 1, 2, 3, it.id + 2, pick(EDGES)]) >>> 0),
    (it) => (it.payload = it.payload.subarray(0, below(it.payload.length))),
    (it) => (it.payload = Buffer.concat([it.payload, Buffer.alloc(pick([1, 5, 99]), below(256))])),
    (it) => (it.payload = Buffer.alloc(pick([64, 16_384]), it.payload.length > 0 ? it.payload : 0)),
    (it) => (it.payload[below(it.payload.length)] = below(256)),
    (it) => (it.payload[below(8)] = pick(EDGES)),
    (it) => edge().copy(it.payload, below(it.payload.length)),
  ];
  for (let left = 1 + below(4); left > 0; left--) pick(changes)(pick(frames) ?? invented());
  const parts = frames.map(({ flags, id, payload, type }) => frame(type, flags, id, payload));
  const bytes = Buffer.concat(sample.isClient ? parts : [PREFACE, ...parts]);
  if (below(16) === 0) bytes[below(bytes.length)] = below(256);
  const seed = below(2) === 0 ? sample.seed : below(2 ** 31);
  return { isClient: sample.isClient, bytes: bytes.subarray(0, SAMPLE_BYTES_MAX), seed };
}
