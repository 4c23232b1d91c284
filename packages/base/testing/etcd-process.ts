/** Starts the etcd that is installed, for every test and bench that needs the original. */
import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { eventually } from "./eventually.ts";
import { freePorts } from "./free-ports.ts";

export interface EtcdMember {
  readonly name: string;
  readonly dataDirectory: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
}

export interface EtcdProcess {
  readonly child: ChildProcess;
  /** Resolves when the process has ended, also if it had ended before. */
  stop(signal: NodeJS.Signals): Promise<void>;
}

export interface SoleEtcd extends AsyncDisposable {
  /** Where clients reach it, as `host:port`. */
  readonly address: string;
  readonly port: number;
}

/** Starts a cluster of one member with its data below `folder`, and resolves when it serves clients. */
export async function startEtcd(
  folder: string,
  scheme: string = "http",
  flags: readonly string[] = [],
): Promise<SoleEtcd> {
  const [port = 0, peerPort] = await freePorts(2);
  const address = `127.0.0.1:${port}`;
  const member = {
    name: "default",
    dataDirectory: join(folder, "etcd"),
    clientUrl: `${scheme}://${address}`,
    peerUrl: `http://127.0.0.1:${peerPort}`,
  };
  const { child, stop } = launchEtcd(member, [member], flags, "pipe");
  let log = "";
  child.stderr?.setEncoding("utf8").on("data", (text: string) => {
    log += text;
  });
  try {
    // A request for its health would need a certificate with some flags.
    await eventually("etcd serves", () => /serving (insecure )?client/.test(log));
  } catch (cause) {
    await stop("SIGKILL");
    throw new Error(`etcd has not started:\n${log}`, { cause });
  }
  return { address, port, [Symbol.asyncDispose]: () => stop("SIGKILL") };
}

/** Launches one member of `cluster` without waiting for it. `flags` come last, so they override. */
export function launchEtcd(
  member: EtcdMember,
  cluster: readonly EtcdMember[],
  flags: readonly string[],
  log: "pipe" | "ignore",
): EtcdProcess {
  const { clientUrl, peerUrl } = member;
  const argv = [
    ...etcdIdentity(member, cluster),
    ...["--listen-peer-urls", peerUrl],
    ...["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
    ...flags,
  ];
  const child = spawn("etcd", argv, { stdio: ["ignore", "ignore", log] });
  const ended = new Promise((resolve) => child.once("close", resolve));
  return {
    child,
    async stop(signal): Promise<void> {
      child.kill(signal);
      await ended;
    },
  };
}

/** The flags that `etcd` and `etcdctl snapshot restore` share. */
export function etcdIdentity(member: EtcdMember, cluster: readonly EtcdMember[]): string[] {
  return [
    ...["--name", member.name, "--data-dir", member.dataDirectory],
    ...["--initial-advertise-peer-urls", member.peerUrl],
    ...["--initial-cluster", cluster.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()],
  ];
}
