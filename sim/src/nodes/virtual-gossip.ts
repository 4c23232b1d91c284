import type { SocketAddress } from "@caucus/chitchat";
import type { GossipOptions } from "@caucus/node";
import type { GossipRuntime } from "@caucus/node/testing";
import { Dice } from "../kernel/dice.ts";
import type { EventLoop } from "../kernel/event-loop.ts";
import { seededCrypto } from "../kernel/seeded-crypto.ts";
import type { NodePeer, NodesWorld } from "./nodes-world.ts";

/** Of all nodes, in the runs with sealed gossip. */
export const GOSSIP_SECURITY: GossipOptions["security"] = {
  mode: "required",
  ring: [{ keyId: 1, gossipKey: () => new Uint8Array(32).fill(1) }],
};

/** The gossip of one process: datagrams on a separate network, timers in virtual time. */
export function virtualGossip(
  world: NodesWorld,
  process: NodePeer,
  loop: EventLoop,
  rng: Dice,
): GossipRuntime {
  const { clock } = process.machine;
  return {
    // The same as the library's default, but from this machine's clock.
    generationId: BigInt(clock.wallMs()),
    rng,
    // Not from `rng`, which repeats when an old copy of a data directory is started.
    crypto: seededCrypto(
      new Dice(world.options.seed, `session ${process.label} ${world.scheduler.steps}`),
    ),
    timers: {
      monotonicMs: () => clock.monotonicMs(),
      startTimer: (delayMs, run) => loop.after(delayMs, run),
    },
    transport: {
      open: (listen, onDatagram) => {
        let isOpen = true;
        process.onDatagram = (datagram, from) => {
          if (isOpen) onDatagram(datagram, from);
        };
        return Promise.resolve({
          localAddress: listen,
          unsent: 0,
          send: (datagram, to) => {
            if (isOpen) sendDatagram(world, process.label, datagram.slice(), listen, to);
          },
          close: () => {
            isOpen = false;
            return Promise.resolve();
          },
        });
      },
    },
  };
}

function sendDatagram(
  world: NodesWorld,
  label: number,
  datagram: Uint8Array,
  from: SocketAddress,
  to: SocketAddress,
): void {
  const target = world.machineAt(`${to.host}:${to.port}`);
  if (target === undefined) return;
  world.gossipNetwork.send(label, target.label, () => {
    const { process } = target;
    process?.enter(() => process.onDatagram?.(datagram, from));
  });
}
