/** Runs HTTP, TCP and gRPC checks, each over a connection of its own. */
import { once } from "node:events";
import { connect, isIP, type Socket } from "node:net";
import { connect as connectByTls } from "node:tls";
import { type Address, CaucusError, formatAddress, parseAddress } from "@caucus/base";
import { resolveHost } from "@caucus/base/resolve-host";
import type { CheckDefinition, CheckResult } from "@caucus/kv/registry";
import { isLinkLocal } from "../core/definitions.ts";
import type { Probe } from "../driver/ports.ts";
import { askGrpc } from "./grpc-probe.ts";
import { askHttp } from "./http-probe.ts";

/** Further probes wait for their turn, at most one for each check. */
const RUNNING_MAX = 256;

export interface ProbeOptions {
  readonly allowsLinkLocal: boolean;
  /** Ends all probes. */
  readonly signal: AbortSignal;
}

export function createProbe(options: ProbeOptions): Probe {
  const waiting: (() => void)[] = [];
  const open = new Set<AbortController>();
  options.signal.addEventListener("abort", () => {
    for (const each of open) each.abort();
  });
  let running = 0;
  return async (check) => {
    if (running < RUNNING_MAX) running++;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    const end = new AbortController();
    const timer = setTimeout(() => end.abort(), check.timeoutMs);
    const late = once(end.signal, "abort").then(() =>
      failure(`no answer within ${check.timeoutMs} ms`),
    );
    open.add(end);
    if (options.signal.aborted) end.abort();
    const asked = ask(check, options, end.signal).catch((thrown: unknown) =>
      failure(CaucusError.from(thrown).message),
    );
    const result = await Promise.race([late, asked]);
    clearTimeout(timer);
    open.delete(end);
    end.abort();
    const next = waiting.shift();
    if (next === undefined) running--;
    next?.();
    return result;
  };
}

function failure(output: string): CheckResult {
  return { status: "critical", output };
}

async function ask(
  check: CheckDefinition,
  options: ProbeOptions,
  signal: AbortSignal,
): Promise<CheckResult> {
  if (check.type === "http") {
    const url = new URL(check.target);
    const usesTls = url.protocol === "https:";
    const address = {
      host: url.hostname.replace(/^\[|\]$/g, ""),
      port: Number(url.port || (usesTls ? 443 : 80)),
    };
    return await askHttp(await dial(address, { ...check, usesTls }, options, signal), url, check);
  }
  const [target = "", service = ""] = check.target.split("/");
  const address = parseAddress(target);
  if (address === undefined) return failure("the target is not host:port");
  const socket = await dial(address, check, options, signal);
  if (check.type === "grpc") return await askGrpc(socket, target, service, check.usesTls);
  return { status: "passing", output: `connected to ${formatAddress(address)}` };
}

/** The connection lasts until the signal is aborted. It goes to the very addresses that were judged. */
async function dial(
  { host, port }: Address,
  check: CheckDefinition,
  { allowsLinkLocal }: ProbeOptions,
  signal: AbortSignal,
): Promise<Socket> {
  const addresses = (await resolveHost(host)).filter((ip) => allowsLinkLocal || !isLinkLocal(ip));
  let error: unknown = new Error(
    `${host} is link-local; checks go there only with --check-link-local`,
  );
  for (const ip of addresses) {
    signal.throwIfAborted();
    const socket = check.usesTls
      ? connectByTls({
          ...{ host: ip, port, rejectUnauthorized: !check.skipsVerification },
          ...serverNameOf(check.serverName || host),
          ALPNProtocols: check.type === "grpc" ? ["h2"] : [],
        })
      : connect({ host: ip, port });
    socket.on("error", () => {});
    signal.addEventListener("abort", () => socket.destroy());
    try {
      await once(socket, check.usesTls ? "secureConnect" : "connect", { signal });
      return socket;
    } catch (thrown) {
      error = thrown;
    }
  }
  throw error;
}

function serverNameOf(name: string): { readonly servername?: string } {
  return isIP(name) === 0 ? { servername: name } : {};
}
