import { once } from "node:events";
import { connect, isIP, type Socket } from "node:net";
import { connect as connectByTls, type SecureContext } from "node:tls";
import { type Address, HostCache } from "@caucus/base";
import type { CheckDefinition } from "@caucus/kv";
import type { AddressRule } from "../core/address-rule.ts";
import { type AuthorityPaths, loadAuthorities } from "./authorities.ts";

export interface Destination extends Address {
  readonly usesTls: boolean;
  /** Empty: the host. */
  readonly serverName: string;
}

/** Opens the connections of probes. V8: they go to the very addresses that were judged. */
export class Dialer {
  readonly #rule: AddressRule;
  readonly #paths: AuthorityPaths;
  readonly #hosts = new HostCache();
  #authorities: Promise<SecureContext> | undefined;

  constructor(rule: AddressRule, paths: AuthorityPaths) {
    this.#rule = rule;
    this.#paths = paths;
  }

  /** The connection lasts until the signal is aborted. */
  async dial(check: CheckDefinition, to: Destination, signal: AbortSignal): Promise<Socket> {
    const { host, port, usesTls } = to;
    const name = to.serverName || host;
    if (usesTls) this.#authorities ??= loadAuthorities(this.#paths);
    const secureContext = usesTls ? await this.#authorities : undefined;
    let error: unknown;
    for (const ip of await this.#resolve(host)) {
      signal.throwIfAborted();
      const refusal = this.#rule(ip);
      if (refusal !== undefined) {
        error ??= new Error(refusal);
        continue;
      }
      const socket = usesTls
        ? connectByTls({
            host: ip,
            port,
            secureContext,
            rejectUnauthorized: !check.skipsVerification,
            servername: isIP(name) === 0 ? name : "",
            ALPNProtocols: check.type === "grpc" ? ["h2"] : [],
          })
        : connect({ host: ip, port });
      const close = (): void => void socket.destroy();
      signal.addEventListener("abort", close);
      socket.on("error", () => {}).on("close", () => signal.removeEventListener("abort", close));
      try {
        await once(socket, usesTls ? "secureConnect" : "connect", { signal });
        return socket;
      } catch (thrown) {
        // Most machines that lack IPv6 would otherwise only be told so.
        if (error === undefined || ip !== "::1") error = thrown;
      }
    }
    throw error;
  }

  /** All lookups share a few threads. While a slow name holds those, the others keep their last addresses. */
  async #resolve(host: string): Promise<readonly string[]> {
    if (host === "localhost") return ["127.0.0.1", "::1"];
    if (isIP(host) !== 0) return [host];
    return (await this.#hosts.addressesOf(host)).map(({ address }) => address);
  }
}
