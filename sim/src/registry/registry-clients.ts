/** The programs beside the nodes: they register, break, recover, send heartbeats and wait for changes. */
import { newCheck, newRegistration } from "@caucus/registry";
import type { Dice } from "../kernel/dice.ts";
import type { RegistryMachine, RegistryProcess } from "./registry-machine.ts";
import { type RegistryWorld, SERVICES } from "./registry-world.ts";

export const PROBE_EVERY_MS = 1_000;
const TTL_MS = 3_000;
const WAIT_MS = 20_000;
const IDS: readonly string[] = ["probed-1", "probed-2", "ttl"];

export class RegistryClients {
  /** While false, they only send heartbeats and wait. */
  isBusy = true;
  readonly #world: RegistryWorld;
  readonly #dice: Dice;

  constructor(world: RegistryWorld, dice: Dice) {
    this.#world = world;
    this.#dice = dice;
  }

  attach(machine: RegistryMachine, process: RegistryProcess): void {
    const { registry, user } = process;
    const repeat = (pauseMs: () => number, act: () => Promise<unknown>): void =>
      void process.after(pauseMs(), () => {
        repeat(pauseMs, act);
        if (registry.isLoaded) act().catch(() => {});
      });
    repeat(
      () => this.#dice.exponential(3_000),
      () => this.#act(machine, process),
    );
    repeat(
      () => TTL_MS / 3,
      async () => {
        if (machine.broken.has("ttl") || !registry.catalog().instance(machine.name, "ttl")) return;
        await registry.writes(user).heartbeat("ttl", "ttl", { status: "passing", output: "" });
      },
    );
    void this.#keepWaiting(process, this.#dice.pick(SERVICES));
  }

  async #act(machine: RegistryMachine, { registry, user }: RegistryProcess): Promise<void> {
    if (!this.isBusy) return;
    const dice = this.#dice;
    const [id, draw, writes] = [dice.pick(IDS), dice.next(), registry.writes(user)];
    if (draw < 0.45) {
      if (!machine.broken.delete(id)) machine.broken.add(id);
      return;
    }
    if (draw < 0.55) await writes.deregister({ id });
    else if (draw < 0.6)
      await writes.setMaintenance({ id }, dice.pick([undefined, undefined, "why"]));
    else {
      const timing =
        id === "ttl"
          ? ({ type: "ttl", intervalMs: TTL_MS } as const)
          : ({ type: "tcp", target: "service:80", intervalMs: PROBE_EVERY_MS } as const);
      const checks = [newCheck({ id, ...timing, removeAfterMs: id === "probed-2" ? 60_000 : 0 })];
      await writes.register(
        newRegistration({ service: dice.pick(SERVICES), id, port: dice.between(1, 2), checks }),
      );
    }
    this.#world.counters.add("client acknowledged");
  }

  /** V9: a read returns when its index has risen, and neither before nor long after. */
  async #keepWaiting({ after, registry }: RegistryProcess, service: string): Promise<void> {
    const { counters, scheduler } = this.#world;
    const { signal } = new AbortController();
    const indexNow = (): number => registry.catalog().service(service).index;
    let risenMs: number | undefined;
    let index = Number.POSITIVE_INFINITY;
    registry.subscribe(() => {
      if (registry.isLoaded && indexNow() > index) risenMs ??= scheduler.nowMs;
    });
    for (;;) {
      await new Promise<void>((resolve) => after(100, resolve));
      if (!registry.isLoaded) continue;
      [index, risenMs] = [indexNow(), undefined];
      const beganMs = scheduler.nowMs;
      await registry.wait({ service }, index, WAIT_MS, signal);
      if (risenMs !== undefined) counters.add("woken by a change");
      const isRight =
        risenMs === undefined ? scheduler.nowMs >= beganMs + WAIT_MS : risenMs === scheduler.nowMs;
      if (!isRight)
        this.#world.report(
          "woken by changes",
          `a wait for ${service} after ${index} has ended at the wrong time`,
        );
    }
  }
}
