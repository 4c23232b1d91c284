/**
 * A stranger that makes every call a node accepts from other nodes, with damaged bytes, extreme
 * values and lies. None of its requests is valid, so none may change anything.
 */

import { RELEASE, type Rng } from "@caucus/base";
import {
  encodeMessages,
  encodeSnapshotHeader,
  type Member,
  type Message,
  type SnapshotMeta,
} from "@caucus/raft";
import { hostileMessage } from "@caucus/raft/testing";
import { Client, credentials } from "@grpc/grpc-js";
import type { Identity } from "../src/calls/node-calls.ts";
import { PEER_PROTOCOL } from "../src/grpc/protocol.ts";
import type {
  AdminRequestMessage,
  PeerAnswerMessage,
  PeerMessage,
} from "../src/messages/proto-types.ts";
import { nodeCallService, peerService } from "../src/messages/service-definitions.ts";
import { JunkValues } from "./junk-values.ts";

/** Number of messages per stream, unless the server ends it earlier. */
const STREAM_MESSAGES = 60;

/** Time limit per call, in ms. */
const CALL_MS = 1_000;

/** Each request lacks something that its method needs. */
const ADMIN_REQUESTS: readonly (readonly [method: string, body: string])[] = [
  ["change-membership", '{"voters":null}'],
  ["remove-member", '{"label":null,"force":true}'],
  ["add-learner", '{"label":null,"address":[]}'],
  ["set-membership-policy", '{"automatic":null}'],
  ["transfer-leadership", '{"label":null}'],
  ["explain", '{"key":null}'],
  ["no-method", "[[[["],
];

export interface JunkCallerOptions {
  readonly address: string;
  /** Identity of the attacked node. */
  readonly identity: Identity;
  /** Returns current log indexes and terms, to make the lies plausible. */
  readonly near: () => readonly number[];
  /** An encoded write, which is never sent unchanged. */
  readonly command: Uint8Array;
  readonly key: string;
  readonly rng: Rng;
}

interface Asked<Request> {
  readonly path: string;
  readonly requestSerialize: (request: Request) => Buffer;
}

type Bytes = (bytes: Buffer) => Buffer;
const asTheyAre: Bytes = (bytes) => bytes;

export class JunkCaller {
  readonly #options: JunkCallerOptions;
  readonly #values: JunkValues;
  #sent = 0;

  constructor(options: JunkCallerOptions) {
    this.#options = options;
    this.#values = new JunkValues(options.rng);
  }

  /** Number of messages and calls so far. */
  get sent(): number {
    return this.#sent;
  }

  /** Makes one call or opens one stream. Resolves when it is over. */
  async call(): Promise<void> {
    const client = new Client(this.#options.address, credentials.createInsecure(), {
      "grpc.use_local_subchannel_pool": 1,
    });
    try {
      await this.#values.pick([
        () => this.#ask(client),
        () => this.#speak(client),
        () => this.#forward(client),
        () => this.#sendSnapshot(client),
      ])();
    } finally {
      client.close();
    }
  }

  #ask(client: Client): Promise<void> {
    const { cluster = "", member, members } = this.#options.identity;
    const other = "e".repeat(32);
    const promise = { asker: other, cluster: other, members };
    const known = { ...this.#values.pick(members), label: 77 };
    const join = {
      member: known,
      lastIndex: 5,
      isDiscovered: false,
      stateLevel: 2,
      release: RELEASE,
      placement: { zone: "a", isStandby: false },
    };
    const [method, body] = this.#values.pick(ADMIN_REQUESTS);
    const admin: AdminRequestMessage = { method, body, beginWithinMs: 500 };
    const { Admin, Identify, Invite, Join, Promise: Ask, Withdraw } = nodeCallService;
    return this.#values.pick([
      () => this.#unary(client, Admin, this.#values.extreme(admin)),
      () => this.#unary(client, Identify, {}),
      () => this.#unary(client, Ask, this.#values.extreme(promise)),
      () => this.#unary(client, Withdraw, this.#values.extreme({ asker: member.key, cluster })),
      () => this.#unary(client, Invite, this.#values.extreme({ asker: member.key, cluster })),
      // One request has a wrong label, the other names another cluster.
      () => this.#unary(client, Join, this.#values.extreme({ cluster, ...join })),
      () => this.#unary(client, Join, this.#values.extreme({ cluster: other, ...join })),
    ])();
  }

  #unary<Request>(
    client: Client,
    { path, requestSerialize }: Asked<Request>,
    request: Request,
  ): Promise<void> {
    const bytes = this.#encoded(requestSerialize, request);
    this.#sent++;
    return new Promise((resolve) => {
      const deadline = Date.now() + CALL_MS;
      client.makeUnaryRequest(path, asTheyAre, asTheyAre, bytes, { deadline }, () => resolve());
    });
  }

  /** Encodes the request if that is possible. One in four is cut short. */
  #encoded<Request>(serialize: (request: Request) => Buffer, request: Request): Buffer {
    let bytes: Buffer;
    try {
      bytes = serialize(request);
    } catch {
      return this.#values.bytes(100);
    }
    // Truncate the request, but don't change its bytes: a changed byte could make it valid.
    return this.#values.isOnceIn(4) ? bytes.subarray(0, bytes.length >> 1) : bytes;
  }

  /** Sends Raft messages after a handshake that is usually valid. */
  #speak(client: Client): Promise<void> {
    const { path, requestSerialize, responseDeserialize } = peerService.Messages;
    const { identity, key } = this.#options;
    const { cluster = "", member } = identity;
    const own = { key, label: 66, rpcAddress: "127.0.0.1:9", apiAddress: "" };
    const hello = { protocol: PEER_PROTOCOL, cluster, member: own, expectedKey: member.key };
    const isRight = !this.#values.isOnceIn(5);
    const call = client.makeBidiStreamRequest(path, asTheyAre, responseDeserialize, {
      deadline: Date.now() + CALL_MS,
    });
    const say = (message: PeerMessage): void => {
      this.#sent++;
      call.write(this.#encodedAs(isRight, requestSerialize(message)));
    };
    call.on("data", ({ receipt, welcome }: PeerAnswerMessage) => {
      if (receipt) {
        const receipts = receipt.known[key]?.numbers ?? {};
        say({ noted: { number: receipt.number, receipts } });
      }
      if (!welcome) return;
      for (let count = 0; count < STREAM_MESSAGES; count++) say({ frame: this.#frame() });
      call.end();
    });
    say({ hello: { ...hello, startCounter: 1, release: RELEASE } });
    return ended(call);
  }

  #encodedAs(isRight: boolean, bytes: Buffer): Buffer {
    return isRight ? bytes : this.#values.damaged(bytes);
  }

  #frame(): Uint8Array {
    const { identity, key, near } = this.#options;
    const { cluster = "", member } = identity;
    const header = { cluster, from: key, to: member.key };
    const lie = { ...hostileMessage(this.#options.rng, near()), from: key, to: member.key };
    const bytes = encodeMessages(header, [lie as Message]);
    // A frame that can't be read ends the stream, so send only a few.
    return this.#values.isOnceIn(STREAM_MESSAGES) ? this.#values.damaged(bytes) : bytes;
  }

  #forward(client: Client): Promise<void> {
    const { path, requestSerialize } = nodeCallService.Forward;
    const call = client.makeBidiStreamRequest(path, asTheyAre, asTheyAre, {
      deadline: Date.now() + CALL_MS,
    });
    const { command } = this.#options;
    for (let count = 0; count < STREAM_MESSAGES; count++) {
      const cut = command.subarray(0, command.length - 1);
      const data = this.#values.isOnceIn(2)
        ? cut
        : Buffer.concat([command, this.#values.bytes(9), cut]);
      const number = this.#values.extreme(count);
      const timeoutMs = this.#values.extreme(300);
      const principal = this.#values.bytes(9);
      const write = {
        number,
        timeoutMs,
        data,
        principal,
        wantsPosition: count % 2 === 0,
        isRenewal: count % 5 === 0,
      };
      call.write(requestSerialize({ writes: [write] }));
      this.#sent++;
    }
    if (this.#values.isOnceIn(3)) call.write(this.#values.bytes(200));
    call.end();
    return ended(call);
  }

  #sendSnapshot(client: Client): Promise<void> {
    const { path, requestSerialize } = peerService.Snapshot;
    return new Promise((resolve) => {
      const deadline = Date.now() + CALL_MS;
      const call = client.makeClientStreamRequest(path, asTheyAre, asTheyAre, { deadline }, () =>
        resolve(),
      );
      call.on("error", () => {});
      const header = this.#snapshotHeader();
      call.write(requestSerialize({ header: this.#encodedAs(!this.#values.isOnceIn(3), header) }));
      for (let count = 0; count < 5; count++) {
        call.write(requestSerialize({ chunk: this.#values.bytes(300) }));
      }
      call.write(requestSerialize({ end: true }));
      call.end();
      this.#sent += 7;
    });
  }

  #snapshotHeader(): Buffer {
    const { identity, key, near } = this.#options;
    const { cluster = "", member } = identity;
    const members: readonly Member[] = [...identity.members, { ...member, key }];
    const voters = members.map((one) => one.key);
    const configuration = {
      members,
      voters,
      outgoing: [],
      learners: [],
      learnersNext: [],
      removed: [],
    };
    const number = (): number => this.#values.pick([...near(), 2 ** 30, 2 ** 52]);
    const meta: SnapshotMeta = {
      index: number(),
      term: number(),
      configuration,
      configurationIndex: number(),
    };
    return Buffer.from(
      encodeSnapshotHeader({ cluster, from: key, to: member.key, term: number(), meta }),
    );
  }
}

/** Resolves when a stream is over, for whatever reason. */
function ended(call: NodeJS.ReadableStream): Promise<void> {
  return new Promise((resolve) => {
    call.on("error", () => resolve());
    call.on("end", () => resolve());
    call.on("close", () => resolve());
    call.resume();
  });
}
