import type { SealStats } from "../core/seal/seal.ts";

/** Counters since the start of the node. */
export interface ChitchatStats {
  readonly rounds: number;
  readonly datagramsSent: number;
  readonly bytesSent: number;
  /** Datagrams that the system did not accept for sending. */
  readonly datagramsUnsent: number;
  /** Length of the longest datagram sent, in bytes. */
  readonly largestSent: number;
  readonly datagramsReceived: number;
  readonly bytesReceived: number;
  /** Received datagrams that were dropped unread because `receiveShareMax` was used up. */
  readonly datagramsDropped: number;
  /** Received datagrams that could not be decoded. */
  readonly malformed: number;
  readonly wrongCluster: number;
  /** Replies that were shortened because of the limits per address. */
  readonly answersCut: number;
  /** How many times there was no room for a new node. */
  readonly nodesRefused: number;
  /** Undefined if gossip is plain. */
  readonly seal: SealStats | undefined;
}
