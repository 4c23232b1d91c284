/** Members in processes of their own, which a test can kill, stop and measure. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import type { TestContext } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { connect, type EtcdClient, type Transport } from "./client.ts";
import type { MemberOptions } from "./member.ts";
import type { Report } from "./member-process.ts";

export interface MemberProcess {
  readonly child: ChildProcess;
  readonly port: number;
  /** The client ends with the test. */
  connect(transport?: Transport): EtcdClient;
  report(): Promise<Report>;
  kill(): Promise<void>;
}

/** Resolves when all are ready, with the leader first. They end with the test. */
export async function forkMembers(
  t: TestContext,
  count: number,
  { etcd, node }: Pick<MemberOptions, "etcd" | "node"> = {},
): Promise<[MemberProcess, ...MemberProcess[]]> {
  const join = (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
  const members = await Promise.all(
    join.map((address, place) =>
      forkMember(t, {
        etcd,
        count,
        node: {
          ...{ label: place + 1, rpcListenAddress: address, apiAddress: address },
          ...{ storage: "memory", ...(count === 1 ? { bootstrap: true } : { join }), ...node },
        },
      }),
    ),
  );
  const leader = await eventually("they are ready", async () => {
    const reports = await Promise.all(members.map((member) => member.report()));
    const first = members[reports.findIndex(({ leads }) => leads)];
    return reports.every(({ isReady }) => isReady) && (first ?? false);
  });
  return [leader, ...members.filter((member) => member !== leader)];
}

async function forkMember(t: TestContext, options: object): Promise<MemberProcess> {
  const child = fork(new URL("member-process.ts", import.meta.url), [JSON.stringify(options)]);
  const exited = once(child, "exit");
  const kill = async (): Promise<void> => {
    child.kill("SIGKILL");
    await exited;
  };
  t.after(kill);
  const [port] = await once(child, "message");
  return {
    ...{ child, port, kill },
    connect(transport = "grpc") {
      const client = connect(transport, port);
      t.after(() => client.close());
      return client;
    },
    async report() {
      child.send("report");
      return (await once(child, "message"))[0];
    },
  };
}
