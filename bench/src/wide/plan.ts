/** Which rows a run has, and what each is compared with. */
import { usageError } from "../product/product-options.ts";
import type { Start } from "./clusters.ts";
import { FEATURES } from "./features.ts";
import { Draw, drawInput, forCommands, type Input } from "./input.ts";
import { INTERFACES, type Interface, type Peer, type Way } from "./interfaces.ts";
import type { Feature, Step } from "./trial.ts";

export interface Contender {
  readonly name: string;
  readonly start: Start;
}

export interface Contenders extends Partial<Record<Peer["system"], Contender>> {
  readonly own: Contender;
  /** Another build, which then replaces etcd and Consul. */
  readonly build?: Contender;
}

/** One interface of one system. It gets clusters of its own, so that no other warms them up. */
export interface Side {
  readonly name: string;
  readonly start: Start;
  readonly way: Way;
}

/** A feature with one of its inputs. */
export interface Work {
  readonly feature: Feature;
  readonly size: string;
  /** Every cluster gets its work in this order. */
  readonly place: number;
  /** The name of its draw. */
  readonly seed: string;
  readonly input: Partial<Input>;
}

export interface Row {
  readonly work: Work;
  readonly step: string;
  readonly own: Side;
  readonly peer: Side | undefined;
}

export function nameOf({ work, step, own }: Row): string {
  return [work.feature.name, step, work.size, own.way.name].join(" ");
}

export function inputOf({ input }: Work, { isCommand }: Way): Partial<Input> {
  return isCommand ? forCommands(input) : input;
}

export function canDo({ Driver }: Way, { needs }: Step): boolean {
  return needs.every((ability) => ability in Driver.prototype);
}

/** The small inputs come first, so that they meet new members and a small store. */
export function planRows(contenders: Contenders, seed: string, scale: number): Row[] {
  const sides = new Map<string, Side>();
  const sideOf = (contender: Contender, way: Way): Side => {
    const name = `${contender.name} ${way.name}`;
    const key = `${contender === contenders.own} ${name}`;
    if (!sides.has(key)) sides.set(key, { name, start: contender.start, way });
    return sides.get(key) as Side;
  };
  const peerOf = (way: Interface, step: Step): Side | undefined => {
    if (contenders.build !== undefined) return sideOf(contenders.build, way);
    const peer = way.peers.find((each) => contenders[each.system] && canDo(each, step));
    return peer && sideOf(contenders[peer.system] as Contender, peer);
  };
  const works = (["small", "large", "pinned"] as const)
    .flatMap((size) =>
      FEATURES.flatMap((feature) => {
        const [typical, name] = [feature.inputs[size], `${seed} ${feature.name} ${size}`];
        const draw = size === "pinned" ? undefined : new Draw(`${name} sizes`);
        return typical
          ? [{ feature, size, seed: name, input: drawInput(typical, scale, draw) }]
          : [];
      }),
    )
    .map((work, place) => ({ ...work, place }));
  return INTERFACES.flatMap((way) =>
    works
      .filter(({ feature }) => feature.interfaces?.includes(way.name) ?? true)
      .flatMap((work) =>
        Object.entries(work.feature.steps)
          .filter(([, step]) => canDo(way, step))
          .map(([name, step]) => {
            return { work, step: name, own: sideOf(contenders.own, way), peer: peerOf(way, step) };
          }),
      ),
  );
}

/** `filter` has alternatives between commas. Each has words of a row's name, between plus signs. */
export function selectRows(rows: readonly Row[], filter: string): Row[] {
  const selected = filter.split(",").flatMap((alternative) => {
    const hasAll = (words: readonly string[]): boolean =>
      alternative.split("+").every((word) => words.includes(word));
    const matches = rows.filter((row) => hasAll(nameOf(row).split(" ")));
    if (matches.length > 0) return matches;
    const words = new Set(
      [0, 1, 2, 3].flatMap((at) => rows.map((row) => nameOf(row).split(" ")[at])),
    );
    throw usageError(
      `no row has "${alternative}"; the words of --rows are ${[...words].join(" ")}`,
    );
  });
  return rows.filter((row) => selected.includes(row));
}
