/** The calls that find what loads a cluster, and slow a caller down. */

import { fieldOf, listOf, type Read } from "./answers/json.ts";
import {
  readThrottleView,
  readTopView,
  readUsageView,
  type ThrottleView,
  type TopView,
  type TrafficView,
  type UsageView,
} from "./answers/load-answers.ts";
import type { CallOptions } from "./client-config.ts";
import { type RequestLoop, stateRequest } from "./requests/request-loop.ts";

interface RowOptions extends CallOptions {
  /** The folders in a prefix, from 1 to 3. Default: 2 for `top`, and 1 below the prefix for `usage`. */
  readonly depth?: number | undefined;
  /** From 1 to 100. Default 20. */
  readonly limit?: number | undefined;
}

export interface LoadCalls {
  /** The heaviest callers and prefixes of the last 10 to 20 seconds; by default, by their calls. */
  top(
    options?: RowOptions & { readonly sort?: Exclude<keyof TrafficView, "name"> | undefined },
  ): Promise<TopView>;
  /** Scans the keys with this prefix and their history, and sums them by folder. */
  usage(prefix: string, options?: RowOptions): Promise<UsageView>;
  /** Limits a caller of `top` at each member; 0 removes the limit. Resolves with all throttles. */
  setThrottle(
    caller: string,
    callsPerSecond: number,
    options?: CallOptions,
  ): Promise<readonly ThrottleView[]>;
  listThrottles(options?: CallOptions): Promise<readonly ThrottleView[]>;
}

const readThrottles: Read<readonly ThrottleView[]> = (json) =>
  listOf(readThrottleView)(fieldOf(json, "throttles"), "throttles");

export function loadCallsOf(loop: RequestLoop): LoadCalls {
  return {
    top({ depth, limit, sort, ...call } = {}) {
      const query = { depth, limit, sort };
      return loop.run(
        { safety: "read", method: "GET", path: "/api/top", query, read: readTopView },
        call,
      );
    },
    usage(prefix, { depth, limit, ...call } = {}) {
      const query = { prefix, depth, limit };
      return loop.run(stateRequest("read", "GET /api/usage", readUsageView, { query }), call);
    },
    setThrottle(caller, callsPerSecond, call) {
      const body = { caller, calls_per_second: callsPerSecond };
      return loop.run(
        stateRequest("repeatable", "PUT /api/throttles", readThrottles, { body }),
        call,
      );
    },
    listThrottles: (call) =>
      loop.run(stateRequest("read", "GET /api/throttles", readThrottles), call),
  };
}
