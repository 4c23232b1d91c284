/** Runs HTTP, TCP and gRPC checks, each over a connection of its own. V17: none can hold up the others. */
import { once } from "node:events";
import { CaucusError, formatAddress, parseAddress } from "@caucus/base";
import type { CheckDefinition, CheckResult } from "@caucus/kv";
import type { Probe } from "../driver/ports.ts";
import type { Dialer } from "./dialer.ts";
import { askGrpc } from "./grpc-probe.ts";
import { askHttp, type HttpProbing } from "./http-probe.ts";
import { Lane } from "./lane.ts";

export interface ProbeLimits {
  /** Of each of the two lanes. */
  readonly places: number;
  /** A check whose last probe took longer is slow. */
  readonly quickTurnMs: number;
  readonly slowTurnMs: number;
}

const LIMITS: ProbeLimits = { places: 128, quickTurnMs: 1_000, slowTurnMs: 10_000 };
const GAVE_WAY = Symbol("gave way");

/**
 * Quick and slow checks have a lane each. A probe that must give way in the quick lane begins again in
 * the slow one, and one that must give way there has failed.
 */
export function createProbe(dialer: Dialer, limits: ProbeLimits = LIMITS): Probe {
  const { places, quickTurnMs, slowTurnMs } = limits;
  const [quickLane, slowLane] = [new Lane(places, quickTurnMs), new Lane(places, slowTurnMs)];
  const slow = new WeakSet<CheckDefinition>();
  const runIn = (
    lane: Lane,
    check: CheckDefinition,
    signal: AbortSignal,
  ): Promise<CheckResult | undefined> => {
    const end = new AbortController();
    const stop = (): void => end.abort();
    const work = async (): Promise<CheckResult | undefined> => {
      const beganMs = performance.now();
      signal.addEventListener("abort", stop);
      const result = await probeOnce(check, dialer, end);
      signal.removeEventListener("abort", stop);
      if (result !== undefined && performance.now() - beganMs < quickTurnMs) slow.delete(check);
      else slow.add(check);
      return result;
    };
    return lane.run(signal, () => end.abort(GAVE_WAY), work);
  };
  return async (check, signal = new AbortController().signal) =>
    (slow.has(check) ? undefined : await runIn(quickLane, check, signal)) ??
    (await runIn(slowLane, check, signal)) ??
    failure(`no answer within ${slowTurnMs} ms, the limit while other slow checks wait`);
}

/** Resolves with undefined if it gave way before the target had answered. Closes all that it opens. */
async function probeOnce(
  check: CheckDefinition,
  dialer: Dialer,
  end: AbortController,
): Promise<CheckResult | undefined> {
  const { signal } = end;
  const timer = setTimeout(() => end.abort(), check.timeoutMs);
  const probing: HttpProbing = { dial: (to) => dialer.dial(check, to, signal), soFar: undefined };
  const late = failure(`no answer within ${check.timeoutMs} ms`);
  const result = await Promise.race([
    once(signal, "abort").then(() => undefined),
    ask(check, probing).catch((thrown: unknown) => failure(CaucusError.from(thrown).message)),
  ]);
  clearTimeout(timer);
  end.abort();
  return result ?? probing.soFar?.() ?? (signal.reason === GAVE_WAY ? undefined : late);
}

function failure(output: string): CheckResult {
  return { status: "critical", output };
}

async function ask(check: CheckDefinition, probing: HttpProbing): Promise<CheckResult> {
  if (check.type === "http") return await askHttp(check, probing);
  const [target = "", service = ""] = check.target.split("/");
  const address = parseAddress(target);
  if (address === undefined) return failure("the target is not host:port");
  const { serverName, usesTls } = check;
  const socket = await probing.dial({ ...address, serverName, usesTls });
  if (check.type === "grpc") return await askGrpc(socket, target, service, usesTls);
  return { status: "passing", output: `connected to ${formatAddress(address)}` };
}
