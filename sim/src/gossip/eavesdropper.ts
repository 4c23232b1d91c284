/**
 * An attacker without the key, against sealed gossip. It records datagrams, including those that the
 * network loses, and sends them again, as they are or altered, from any address to any node. Its
 * attacks excuse nothing: the world still counts as calm.
 */
import type { SocketAddress } from "@caucus/chitchat";
import { decodeSealHeader } from "@caucus/chitchat/wire";
import type { Dice } from "../kernel/dice.ts";
import { labelOf } from "./addresses.ts";
import type { GossipCounterName } from "./gossip-floors.ts";
import type { GossipCluster } from "./gossip-machine.ts";

interface Recording {
  readonly datagram: Uint8Array;
  readonly from: SocketAddress;
  readonly to: SocketAddress;
}

const RECORDINGS_MAX = 2_000;
const LATEST = 10;
const FLOOD_DATAGRAMS = 40;
const VICTIM: SocketAddress = { host: "10.0.0.4", port: 53 };

export class Eavesdropper {
  strikes = 0;
  readonly #world: GossipCluster;
  readonly #dice: Dice;
  /** The latest come last. */
  readonly #recordings: Recording[] = [];

  constructor(world: GossipCluster, dice: Dice) {
    this.#world = world;
    this.#dice = dice;
  }

  /** The attacks begin with the first sealed datagram. */
  overhear(recording: Recording): void {
    if (decodeSealHeader(recording.datagram) === undefined) return;
    const count = this.#recordings.push(recording);
    if (count === 1) this.#strikeLater();
    if (count > RECORDINGS_MAX) this.#recordings.splice(this.#dice.integer(count), 1);
  }

  #strikeLater(): void {
    const { options, scheduler } = this.#world;
    scheduler.after(this.#dice.exponential(options.seal.attackMs), () => {
      if (this.#world.isOver()) return;
      this.strikes++;
      this.#strike();
      this.#strikeLater();
    });
  }

  #strike(): void {
    const dice = this.#dice;
    // The latest are still under way, so no replay window has seen them.
    const recording = dice.pick(
      dice.chance(0.5) ? this.#recordings.slice(-LATEST) : this.#recordings,
    );
    const to = dice.pick(this.#world.machines).address;
    const from = dice.pick(this.#world.machines).address;
    if (dice.chance(0.05)) this.#flood(to);
    else if (dice.chance(0.4)) this.#send("sealed datagram replayed", recording);
    else if (dice.chance(0.5)) this.#send("sealed datagram diverted", { ...recording, from, to });
    else
      this.#send("sealed datagram altered", { ...recording, datagram: this.#altered(recording) });
  }

  #flood(to: SocketAddress): void {
    for (const { datagram } of this.#dice.sample(this.#recordings, FLOOD_DATAGRAMS)) {
      this.#send("sealed datagram in a flood", { datagram, from: VICTIM, to });
    }
  }

  #altered({ datagram }: Recording): Uint8Array {
    const dice = this.#dice;
    if (dice.chance(0.2)) return datagram.subarray(0, -dice.between(1, 16));
    const place = dice.integer(datagram.length);
    return datagram.with(place, (datagram[place] ?? 0) ^ (1 << dice.integer(8)));
  }

  #send(what: GossipCounterName, { datagram, from, to }: Recording): void {
    this.#world.counters.add(what);
    this.#world.trace.record("fault", labelOf(to), datagram.length, what.length, what);
    this.#world.deliver(labelOf(to), datagram, from);
  }
}
