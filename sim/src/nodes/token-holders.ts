import { encodeUtf8 } from "@caucus/base";
import {
  decodeResult,
  encodeCommand,
  encodePrincipal,
  readStateLevel,
  STATE_LEVEL,
} from "@caucus/kv";
import type { ForwardedReply } from "@caucus/rpc";
import { Dice } from "../kernel/dice.ts";
import { ConsulTokenLife } from "./consul-token-life.ts";
import type { NodesCluster } from "./node-machine.ts";
import type { NodeProcess } from "./node-process.ts";
import { TokenLife } from "./token-life.ts";

const PAUSE_MS = 1_500;
/** Consul's tokens take events from the nemesis, so only this share of the secured runs has them. */
const CONSUL_RUNS_RATE = 0.5;
/** An intruder gets as far as the log only at a leader, so in some runs it tries many times. */
const INTRUSIONS_PER_TOKEN = [1, 8] as const;
const INTRUSION = { kind: "put", key: encodeUtf8("intruder"), value: encodeUtf8("") } as const;

/**
 * Clients of a secured cluster. They use each token on all nodes at the worst moments: just after its
 * creation, during its revocation, and just after that. In between, an intruder tries without one.
 */
export class TokenHolders {
  readonly #world: NodesCluster;
  readonly #dice: Dice;
  readonly #hasConsulTokens: boolean;
  readonly #intrusions: number;
  #tokens = 0;
  #isOver = false;

  constructor(world: NodesCluster, dice: Dice) {
    this.#world = world;
    this.#dice = dice;
    this.#hasConsulTokens = new Dice(world.options.seed, "consul tokens").chance(CONSUL_RUNS_RATE);
    this.#intrusions = new Dice(world.options.seed, "intruder").pick(INTRUSIONS_PER_TOKEN);
  }

  run(): void {
    if (!this.#world.options.isSecured) return;
    this.#world.scheduler.after(this.#dice.exponential(PAUSE_MS), () => {
      if (this.#isOver) return;
      const members = this.#members();
      if (members.length > 0) {
        void this.#live(this.#dice.pick(members));
        for (let count = 0; count < this.#intrusions; count++)
          this.#intrude(this.#dice.pick(members));
      }
      this.run();
    });
  }

  end(): void {
    this.#isOver = true;
  }

  async #live(first: NodeProcess): Promise<void> {
    const { cluster } = first.identity;
    const members = (): readonly NodeProcess[] =>
      this.#members().filter(({ identity }) => identity.cluster === cluster);
    if (this.#hasConsulTokens && readStateLevel(first.stateImage) >= STATE_LEVEL.acls)
      void new ConsulTokenLife(this.#world, this.#dice, ++this.#tokens, members).run(first);
    const token = new TokenLife(this.#world, ++this.#tokens);
    const useEverywhere = (uses: readonly ("read" | "write" | "watch")[]): Promise<unknown> =>
      Promise.all(members().map((process) => token[this.#dice.pick(uses)](process)));
    if (!(await token.create(first))) return;
    await useEverywhere(["read", "write", "watch"]);
    const revoked = token.revoke(first);
    void useEverywhere(["write"]);
    await revoked;
    await useEverywhere(["read", "write"]);
  }

  /** K82, N121: it reaches the port for members, and claims to be root or nobody. */
  #intrude(process: NodeProcess): void {
    const { counters, suite } = this.#world;
    const principal = this.#dice.chance(0.5) ? encodePrincipal({ kind: "root" }) : undefined;
    const write = { data: encodeCommand(INTRUSION), principal, timeoutMs: 3_000 };
    const judge = (reply: ForwardedReply): void => {
      if (reply.kind !== "applied") return;
      if (decodeResult(reply.result).kind === "refused") counters.add("intruder refused");
      else suite.report("Nobody Gets In", `an intruder has written entry ${reply.index}`);
    };
    process.enter(() => {
      if (process.member.access.auth.isRequired)
        process.listener?.forward(write, judge, "unproved");
    });
  }

  /** Nothing is promised of old copies. */
  #members(): readonly NodeProcess[] {
    return this.#world.machines.flatMap(({ node }) => (node?.copiedMs === undefined && node) || []);
  }
}
