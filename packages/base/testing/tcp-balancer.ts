import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { portOf } from "./free-ports.ts";

/**
 * A load balancer on loopback that gives each connection to the next target. It checks no health: if a
 * target refuses, the balancer closes the connection that it has accepted.
 */
export class TcpBalancer implements Disposable {
  /** Ports. With none, every connection is accepted and then closed. */
  targets: readonly number[];
  /** How many connections have come. */
  accepted = 0;
  #port = 0;
  readonly #server: Server = createServer({ noDelay: true }, (caller) => this.#accept(caller));
  /** The connection to its target for each caller. */
  readonly #open = new Map<Socket, Socket>();

  private constructor(targets: readonly number[]) {
    this.targets = targets;
  }

  static async start(targets: readonly number[]): Promise<TcpBalancer> {
    const balancer = new TcpBalancer(targets);
    await balancer.listen();
    return balancer;
  }

  get address(): string {
    return `127.0.0.1:${this.#port}`;
  }

  /** The target of each open connection. */
  get used(): readonly (number | undefined)[] {
    return [...this.#open.values()].map(({ remotePort }) => remotePort);
  }

  /** Listens, after `stop` at the same port again. */
  async listen(): Promise<void> {
    await once(this.#server.listen(this.#port, "127.0.0.1"), "listening");
    this.#port = portOf(this.#server);
  }

  /** New connections are not affected. One that is `dropped` stays open, and carries nothing more. */
  lose(how: "closed" | "reset" | "dropped"): void {
    for (const [caller, callee] of this.#open) {
      if (how === "closed") caller.destroy();
      else if (how === "reset") caller.resetAndDestroy();
      else {
        caller.unpipe(callee).resume();
        callee.unpipe(caller).removeAllListeners("close").resume();
      }
    }
  }

  stop(): void {
    this.#server.close();
    this.lose("closed");
  }

  [Symbol.dispose](): void {
    this.stop();
  }

  #accept(caller: Socket): void {
    const port = this.targets[this.accepted++ % this.targets.length];
    caller.on("error", () => {});
    if (port === undefined) {
      caller.destroy();
      return;
    }
    const callee = connect({ host: "127.0.0.1", port, noDelay: true }).on("error", () => {});
    this.#open.set(caller, callee);
    caller.once("close", () => {
      this.#open.delete(caller);
      callee.destroy();
    });
    callee.once("close", () => caller.destroySoon());
    caller.pipe(callee).pipe(caller);
  }
}
