import { assertNever } from "@caucus/base";
import type { KeyMismatch } from "../core/seal/key-mismatches.ts";
import { Seal } from "../core/seal/seal.ts";
import { formatKeyId } from "../core/seal/seal-options.ts";
import { formatSocketAddress, type SocketAddress } from "../core/socket-address.ts";
import type { ChitchatSetup } from "./chitchat-options.ts";
import type { DatagramPort } from "./ports.ts";

export type Reply = (message: Uint8Array) => void;

export interface MessageListener {
  message(message: Uint8Array, from: SocketAddress, reply: Reply, nowMs: number): void;
  /** The last handshake with this address has to start again. */
  greeted(address: SocketAddress, nowMs: number): void;
}

/** Carries the messages of the protocol in datagrams: sealed if there are keys, else as they are. */
export class MessagePort {
  readonly seal: Seal | undefined;
  readonly counts = { datagramsSent: 0, bytesSent: 0, largestSent: 0 };
  readonly #setup: ChitchatSetup;
  readonly #port: DatagramPort;
  readonly #listener: MessageListener;

  constructor(setup: ChitchatSetup, port: DatagramPort, listener: MessageListener) {
    this.#setup = setup;
    this.#port = port;
    this.#listener = listener;
    this.seal = setup.seal && new Seal(setup.seal, setup.crypto, setup.timers.monotonicMs());
  }

  /** Sends a message that is not a reply. */
  send(message: Uint8Array, to: SocketAddress, nowMs: number): void {
    for (const datagram of this.seal?.initiate(message, to, nowMs) ?? [message]) {
      this.#send(datagram, to);
    }
  }

  read(datagram: Uint8Array, from: SocketAddress, nowMs: number): void {
    const { seal } = this;
    if (seal === undefined) {
      this.#listener.message(datagram, from, (message) => this.#send(message, from), nowMs);
      return;
    }
    const outcome = seal.open(datagram, from, nowMs);
    switch (outcome.kind) {
      case "message": {
        const reply: Reply = (message) =>
          this.#send(seal.reply(message, outcome.sender, nowMs), from);
        this.#listener.message(outcome.message, from, reply, nowMs);
        break;
      }
      case "greet":
        this.#send(outcome.datagram, from);
        break;
      case "greeted":
        this.#listener.greeted(outcome.address, nowMs);
        break;
      case "mismatch":
        this.#log(outcome.mismatch);
        break;
      case "dropped":
        break;
      default:
        assertNever(outcome);
    }
  }

  #log({ address, keyId }: KeyMismatch): void {
    const { logger, seal } = this.#setup;
    logger.warn("ignoring gossip that is not sealed with a key of this node", {
      address: formatSocketAddress(address),
      keyId: keyId === undefined ? "(plain)" : formatKeyId(keyId),
      ownKeyIds: (seal?.keys() ?? []).map(({ id }) => formatKeyId(id)).join(", "),
    });
  }

  #send(datagram: Uint8Array, to: SocketAddress): void {
    this.counts.datagramsSent++;
    this.counts.bytesSent += datagram.length;
    this.counts.largestSent = Math.max(this.counts.largestSent, datagram.length);
    this.#port.send(datagram, to);
  }
}
