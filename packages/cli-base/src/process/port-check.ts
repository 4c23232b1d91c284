import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect } from "node:net";
import { listenFailureText, parseAddress } from "@caucus/base";
import { resolveHost } from "@caucus/base/resolve-host";
import { ExitError, systemCode } from "../command/exit-codes.ts";

export interface WantedPort {
  /** `host:port`. */
  readonly address: string;
  /** HTTP and gRPC use TCP, gossip UDP. */
  readonly protocol: "tcp" | "udp";
}

/**
 * Checks ports before a node opens anything, so that a port in use leads to one clear message.
 * Rejects with ExitError `addressInUse` at the first port that this process can't listen on.
 * `explain` receives the reason, which begins with the address, and returns the whole message.
 */
export async function checkPorts<Wanted extends WantedPort>(
  wanted: readonly Wanted[],
  explain: (why: string, port: Wanted) => string,
): Promise<void> {
  for (const port of wanted) {
    const code = await whyNotListen(port);
    if (code === undefined) continue;
    const use = port.protocol === "udp" ? " (UDP, for gossip)" : "";
    const why = `${port.address} ${listenFailureText({ code })}${use}`;
    throw new ExitError("addressInUse", explain(why, port));
  }
}

/**
 * Why this process can't listen on an address: the system's error code, like EADDRINUSE, or
 * undefined if it can. Another program may still take the port afterwards.
 */
export async function whyNotListen({ address, protocol }: WantedPort): Promise<string | undefined> {
  const parsed = parseAddress(address);
  if (parsed === undefined) return "EADDRNOTAVAIL";
  try {
    const [ip] = await resolveHost(parsed.host);
    return await (protocol === "tcp" ? bindTcp(ip, parsed.port) : bindUdp(ip, parsed.port));
  } catch (thrown) {
    return systemCode(thrown) ?? String(thrown);
  }
}

/**
 * Binds the address without listening, so that a client that connects meanwhile is refused, as
 * before. If this listened, the client would connect and then lose its request. Node.js binds only
 * sockets that listen or connect, so this one connects to port 0, where nothing can listen.
 */
async function bindTcp(ip: string, port: number): Promise<string | undefined> {
  const socket = connect({ host: ip, port: 0, localAddress: ip, localPort: port });
  const [error] = (await once(socket, "error")) as [NodeJS.ErrnoException];
  return error.syscall === "bind" ? error.code : undefined;
}

async function bindUdp(ip: string, port: number): Promise<undefined> {
  const socket = createSocket(ip.includes(":") ? "udp6" : "udp4");
  try {
    socket.bind({ address: ip, port, exclusive: true });
    await once(socket, "listening");
  } finally {
    socket.close();
  }
}
