/** All limits and timeouts of the transport. All are positive integers. */
export interface RpcConfig {
  /** Time limit for connecting and for the handshake, in ms. A far address gets more (T34). */
  readonly handshakeTimeoutMs: number;
  /** Time limit for writing a receipt to the disks of both members, in ms. */
  readonly receiptTimeoutMs: number;
  /** How often an open stream gets a new receipt, in ms. This exposes older copies of a disk. */
  readonly receiptEveryMs: number;
  /** A ping is sent once nothing has come, or nothing has gone, for this long, in ms. */
  readonly keepAliveMs: number;
  /** A connection ends if no byte at all arrives for this long after a ping, in ms. */
  readonly keepAliveTimeoutMs: number;
  /** Delay before the second attempt to reach a peer, in ms. Doubles up to `reconnectMaxMs`. */
  readonly reconnectMinMs: number;
  readonly reconnectMaxMs: number;
  /** Once a stream has been open for this long, in ms, the back-off starts over. */
  readonly healthyMs: number;
  /** How long the stream to a removed member stays open, in ms. */
  readonly leaveTakingMs: number;
  /** Limit on messages queued for one peer. Further messages are dropped. */
  readonly queueMessagesMax: number;
  readonly queueBytesMax: number;
  /** Once a frame has reached this size, no further message is added to it. */
  readonly frameBytesMax: number;
  /** Limit, per peer, on bytes handed to gRPC that the socket has not taken yet. */
  readonly unsentBytesMax: number;
  /**
   * Largest gRPC message in either direction. Must exceed `frameBytesMax` plus the largest message.
   */
  readonly grpcMessageBytesMax: number;
  readonly concurrentStreamsMax: number;
  /** A snapshot transfer that makes no progress for this long, in ms, is abandoned. */
  readonly snapshotStallMs: number;
  /** Limit on unanswered forwarded writes, per address. */
  readonly forwardsMax: number;
  readonly forwardBytesMax: number;
}

export const RPC_DEFAULTS: RpcConfig = {
  handshakeTimeoutMs: 1_000,
  receiptTimeoutMs: 10_000,
  receiptEveryMs: 60_000,
  keepAliveMs: 1_000,
  keepAliveTimeoutMs: 2_000,
  reconnectMinMs: 25,
  reconnectMaxMs: 500,
  healthyMs: 2_000,
  leaveTakingMs: 5_000,
  queueMessagesMax: 4_096,
  queueBytesMax: 16 * 1024 * 1024,
  frameBytesMax: 1024 * 1024,
  unsentBytesMax: 1024 * 1024,
  grpcMessageBytesMax: 16 * 1024 * 1024,
  concurrentStreamsMax: 100,
  snapshotStallMs: 10_000,
  forwardsMax: 4_096,
  forwardBytesMax: 32 * 1024 * 1024,
};
