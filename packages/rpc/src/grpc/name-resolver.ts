/** Makes gRPC take its addresses from the caller. Its own resolver begins anew for each client. */
import { type Address, formatAddress } from "@caucus/base";
import { type ChannelOptions, experimental, Metadata, status } from "@grpc/grpc-js";
import { unresolvedName } from "./grpc-status.ts";

const SCHEME = "caucus";
const OPTION = "caucus.resolve";

type Resolve = () => Promise<Address[]>;

/** The target and the options of a client that gets the IP addresses of `named` from `resolve`. */
export function resolvedBy(
  named: Address,
  resolve: Resolve,
): { readonly target: string; readonly options: ChannelOptions } {
  return { target: `${SCHEME}:${formatAddress(named)}`, options: { [OPTION]: resolve } };
}

/** Answers only once, because a client ends with its first connection. */
class NameResolver implements experimental.Resolver {
  #listener: experimental.ResolverListener | undefined;
  #resolve: Resolve | undefined;

  constructor(_: unknown, listener: experimental.ResolverListener, options: ChannelOptions) {
    this.#listener = listener;
    this.#resolve = options[OPTION];
  }

  static getDefaultAuthority({ path }: experimental.GrpcUri): string {
    return path;
  }

  updateResolution(): void {
    this.#resolve?.().then(
      (found) => {
        const endpoints = found.map((address) => ({ addresses: [address] }));
        this.#listener?.(experimental.statusOrFromValue(endpoints), {}, null, "");
      },
      ({ code = "no address" }: NodeJS.ErrnoException) => {
        const details = unresolvedName(code);
        const error = { code: status.UNAVAILABLE, details, metadata: new Metadata() };
        this.#listener?.(experimental.statusOrFromError(error), {}, null, "");
      },
    );
    this.#resolve = undefined;
  }

  destroy(): void {
    this.#listener = undefined;
  }
}

experimental.registerResolver(SCHEME, NameResolver);
