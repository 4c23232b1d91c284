import type { SealOptions, SocketAddress } from "@caucus/chitchat";
import type { GossipRuntime } from "@caucus/node/testing";
import { Dice } from "../kernel/dice.ts";
import type { EventLoop } from "../kernel/event-loop.ts";
import { seededCrypto } from "../kernel/seeded-crypto.ts";
import type { NodePeer, NodesWorld } from "./nodes-world.ts";

const KEYS = [{ id: 1, key: new Uint8Array(32).fill(1) }];

/** Of all nodes, in the runs with sealed gossip. */
export const SEAL: SealOptions = { mode: () => "required", keys: () => KEYS };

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
