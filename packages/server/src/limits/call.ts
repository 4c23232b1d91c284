import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { type Caller, type RequiredPermission, type Right, toHave } from "@caucus/node";
import { clientAddress } from "./client-network.ts";

/**
 * Who may make a call: whoever has this right, or whoever has a valid `credential`. Keys and leases
 * are judged apart from that, one by one, by its {@link Caller}.
 */
export type Access = "credential" | Right;

/** What an adapter knows of a request or stream when it arrives. */
export interface Arrival {
  readonly socket: Socket;
  /** A token or a JWT; empty if the client has sent something else in its place. */
  readonly bearer: string | undefined;
  readonly access: Access;
  /** Only to tell a client that has put its token there. */
  readonly url?: string;
  /** Health checks and metrics don't count towards the rate of their user. */
  readonly isProbe?: boolean;
  /** It only renews leases, so it counts as a stream that goes on: its sign-in may have expired. */
  readonly isRenewal?: boolean;
  /** H185: without a credential, it has Consul's anonymous token. */
  readonly takesAnonymous?: boolean | undefined;
  /** A token of Consul does not need the right of `access`, because the handler judges it. */
  readonly isOpenToAcl?: boolean | undefined;
  /** The role that its port gives to every certificate of the CAs for clients. */
  readonly certificateRole?: string | undefined;
  /** The role that its port gives to clients without a credential. */
  readonly anonymousRole?: string | undefined;
  /** Names it in the audit log: `action`, and ids of the request and its trace. */
  describe(): { readonly action: string; readonly request_id?: string };
}

/** One request or stream of a client, in any protocol. */
export class Call {
  readonly arrival: Arrival;
  readonly peer: Peer;
  /** What its `access` asks of the caller. */
  readonly required: readonly RequiredPermission[];
  readonly startedMs: number = performance.now();
  /** Set once its credential has been read, even if the call is then refused. */
  caller: Caller | undefined;
  isRefused = false;

  constructor(arrival: Arrival) {
    this.arrival = arrival;
    this.peer = peerOf(arrival.socket);
    const { access, isOpenToAcl } = arrival;
    if (access === "credential") this.required = [];
    else this.required = [isOpenToAcl ? { kind: "right", right: access, acl: [] } : toHave(access)];
  }
}

export interface Peer {
  readonly source: string | undefined;
  readonly tls: string | undefined;
}

/** A closed socket does not know its peer. */
const peers = new WeakMap<Socket, Peer>();

function peerOf(socket: Socket): Peer {
  const known = peers.get(socket);
  if (known !== undefined) return known;
  const tls = (socket instanceof TLSSocket && socket.getProtocol()) || undefined;
  const peer = { source: clientAddress(socket.remoteAddress), tls };
  peers.set(socket, peer);
  return peer;
}
