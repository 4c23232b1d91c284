/**
 * A token may travel without TLS only to this machine. A URL says where a request is meant to go, but
 * with `NODE_USE_ENV_PROXY`, the global agent and `fetch` send it to a proxy, even if it is for loopback.
 */
import type { Agent } from "node:http";
import { CaucusError } from "@caucus/base";
import { nodeProcess } from "../platform.ts";

/** Like those of the global agent. */
const POOLING = { keepAlive: true, scheduling: "lifo", timeout: 5_000 } as const;
const agents = new Map<string, Agent>();

export function isLoopback(url: string): boolean {
  return /^https?:\/\/(localhost|127(\.\d+){3}|\[::1\])(:\d+)?(\/|$)/.test(url);
}

/**
 * An agent that knows no proxy. All transports share it, as they share the global one. Programs keep their
 * certificates in the global agent for TLS, so that is only replaced if it has a proxy, and its options stay.
 */
export function directAgent(module: "node:http" | "node:https"): Agent {
  const { Agent, globalAgent } = process.getBuiltinModule(module);
  const { proxyEnv, ...options } = Object(Reflect.get(globalAgent, "options"));
  if (module === "node:https" && proxyEnv === undefined) return globalAgent;
  const agent = agents.get(module) ?? new Agent(module === "node:https" ? options : POOLING);
  agents.set(module, agent);
  return agent;
}

/** For `fetch` and `WebSocket`, which can't be told to go directly. @throws CaucusError `invalid_argument` */
export function refuseProxy(url: string): void {
  if (nodeProcess === undefined || url.startsWith("https:") || !isLoopback(url)) return;
  const { env, execArgv } = nodeProcess;
  const flags = [...execArgv, env["NODE_OPTIONS"]].join(" ");
  const isOn = env["NODE_USE_ENV_PROXY"] === "1" || flags.includes("--use-env-proxy");
  if (!isOn || !(env["http_proxy"] ?? env["HTTP_PROXY"])) return;
  const { host, hostname } = new URL(url);
  const exempt = (env["no_proxy"] ?? env["NO_PROXY"] ?? "").split(/[,\s]/);
  if (exempt.join() === "*" || exempt.includes(hostname) || exempt.includes(host)) return;
  const message = `a credential for ${host} would reach HTTP_PROXY in plain text; add ${hostname} to NO_PROXY, or use nodeTransport()`;
  throw new CaucusError("invalid_argument", message);
}
