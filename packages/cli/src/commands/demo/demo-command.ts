/** `caucus demo`: a cluster of three processes in one terminal. None of them outlives the demo. */

import { join, resolve } from "node:path";
import { makeDirectory, saveText } from "@caucus/base/private-files";
import {
  type AnySchema,
  type CliCommand,
  type CommandContext,
  defineCommand,
  EXIT_CODES,
  ExitError,
  type ExitName,
  type FlagsOf,
  forDemos,
  withoutOwnVariables,
} from "@caucus/cli-base";
import { watchStopSignals } from "@caucus/cli-base/process";
import { LOG_SCHEMA } from "@caucus/daemon/options";
import { argumentsOf, clientFor, type StartNodeOptions } from "../../launch/child-node.ts";
import { createAdminToken, createSecretFiles } from "../../launch/cluster-credentials.ts";
import { describeExit, type NodeExit, spawnNode } from "../../launch/spawn-node.ts";
import { NodeHome } from "../../launch/start-node.ts";
import { waitFor, whyNotReady } from "../../launch/waiting.ts";
import { type DemoChild, reviveOnSignal } from "./demo-child.ts";
import {
  commandAsStarted,
  createDemoOutput,
  type DemoFiles,
  type DemoOutput,
  welcomeText,
} from "./demo-output.ts";
import { choosePorts, DEMO_NODES, type DemoPorts, HOST, PORT_SCHEMA } from "./demo-ports.ts";

const DEMO_SCHEMA = {
  secure: {
    type: "flag",
    doc: "Creates a secret, which turns on TLS, sealed gossip and authentication, and a token to try them with.",
  },
  ...PORT_SCHEMA,
  dataDir: {
    type: "path",
    placeholder: "DIR",
    defaultText: "a temporary directory that is removed at the end",
    doc: "A directory for the nodes' data, in node-1, node-2 and node-3. It is not removed at the end.",
  },
  storage: {
    type: "choice",
    choices: ["auto", "rocksdb", "lmdb", "memory"],
    default: "auto",
    doc: "Where the nodes keep the log and the data. auto is rocksdb where that can run and sync fully, and otherwise lmdb.",
  },
  logLevel: LOG_SCHEMA.logLevel,
} as const satisfies AnySchema;

export type DemoFlags = FlagsOf<typeof DEMO_SCHEMA>;

/** A node that takes longer to stop is killed. */
const STOP_LIMIT_MS = 10_000;

export const DEMO_COMMAND: CliCommand = forDemos(
  defineCommand({
    name: "demo",
    summary: `runs a cluster of ${DEMO_NODES} nodes on this machine to try out`,
    about: [
      `Runs ${DEMO_NODES} nodes in separate processes on 127.0.0.1. Once they are ready, it prints curl, etcdctl and dig commands to try. All nodes stop on Ctrl+C, or when the program that started the demo ends.`,
      "Until the cluster is ready, you see only warnings and errors, unless the start fails or --log-level is debug. A warning that several nodes give is shown once, except at that level.",
    ],
    schema: DEMO_SCHEMA,
    run: runDemo,
  }),
);

/** By the time this settles, every process that it started has ended. */
async function runDemo(flags: DemoFlags, context: CommandContext): Promise<ExitName> {
  const ports = await choosePorts(flags);
  const output = createDemoOutput(
    context.stdout,
    context.environment.NO_COLOR,
    flags.logLevel !== "debug",
  );
  const home = new NodeHome();
  const dataDir =
    flags.dataDir === undefined ? home.folder("caucus-demo-") : resolve(flags.dataDir);
  const children: DemoChild[] = [];
  let impatient = false;
  // Watch the parent: npm forwards signals to a shell, which dies and leaves its children running.
  const stop = watchStopSignals({
    parent: "ppid",
    again: () => {
      impatient = true;
      home.signal("SIGKILL");
    },
  });
  try {
    const files = flags.secure ? await createDemoFiles(dataDir) : undefined;
    const start = (label: number): DemoChild => {
      const args = argumentsOf({
        ...nodeOptions(flags, ports, label, dataDir),
        secretFile: files?.secretFile,
      });
      const onLine = (line: string): void => output.nodeLine(label, line);
      const environment = withoutOwnVariables(context.environment);
      const child = Object.assign(spawnNode({ args, environment, onLine, isDetached: true }), {
        label,
      });
      home.spawned(child);
      children.push(child);
      return child;
    };
    output.say(`starting ${DEMO_NODES} nodes`);
    for (const index of ports.api.keys()) start(index + 1);
    await watchOver(children, ports, dataDir, {
      output,
      context,
      files,
      start,
      stop: stop.requested,
    });
  } finally {
    output.endStart(true);
    await home.stopped(STOP_LIMIT_MS);
    stop.dispose();
  }
  return impatient ? "interrupted" : "ok";
}

interface DemoRun {
  /** Undefined without `--secure`. */
  readonly files: DemoFiles | undefined;
  readonly output: DemoOutput;
  readonly context: CommandContext;
  /** Starts the node with this label and adds it to the children. */
  readonly start: (label: number) => DemoChild;
  readonly stop: Promise<string>;
}

async function watchOver(
  children: readonly DemoChild[],
  ports: DemoPorts,
  dataDir: string,
  { output, context, files, start, stop }: DemoRun,
): Promise<void> {
  const endpoints = ports.api.map((port) => `${files ? "https" : "http"}://${HOST}:${port}`);
  const client = clientFor(endpoints, files ?? {});
  const readiness = new AbortController();
  const first = await Promise.race([
    stop,
    ...children.map(({ ended, label }) => ended.then((end) => startFailure(label, end))),
    waitFor<undefined>(
      "the cluster was not ready",
      () => whyNotReady(client, endpoints),
      readiness,
    ),
  ]);
  readiness.abort();
  if (typeof first === "object") throw first;
  if (first === undefined) {
    const nodes = children.map(({ label, pid }, index) => ({
      label,
      pid,
      endpoint: `${endpoints[index]}`,
      etcd: `${HOST}:${ports.etcd[index]}`,
      dnsPort: ports.dns[index],
    }));
    if (files !== undefined) await writeToken(endpoints, files);
    const caucus = commandAsStarted(process.argv[1] ?? "", context.environment);
    context.stdout.write(welcomeText(nodes, dataDir, files, caucus));
  }
  output.endStart(false);
  const revival = reviveOnSignal(children, start, output);
  const end = await Promise.race([stop, allEnded(children)]);
  revival.dispose();
  if (end === undefined) throw new ExitError("failure", "all nodes have ended");
  output.say(`stopping (${end})`);
}

/** Also waits for nodes that are started meanwhile: they are added to `children`. */
async function allEnded(children: readonly DemoChild[]): Promise<undefined> {
  for (const child of children) await child.ended;
}

function startFailure(label: number, end: NodeExit): ExitError {
  const exits = Object.keys(EXIT_CODES) as ExitName[];
  const exit = exits.find((name) => name !== "ok" && EXIT_CODES[name].code === end.code);
  return new ExitError(
    exit ?? "failure",
    `node ${label} ended before the cluster was ready (${describeExit(end)})`,
  );
}

function nodeOptions(
  flags: DemoFlags,
  ports: DemoPorts,
  id: number,
  dataDir: string,
): StartNodeOptions {
  const listen = `${HOST}:${ports.api[id - 1]}`;
  return {
    id,
    listen,
    etcdAddr: `${HOST}:${ports.etcd[id - 1]}`,
    dnsAddr: `${HOST}:${ports.dns[id - 1]}`,
    dnsRole: flags.secure ? "reader" : undefined,
    join: ports.api.map((port) => `${HOST}:${port}`).filter((address) => address !== listen),
    storage: flags.storage,
    dataDir: join(dataDir, `node-${id}`),
    logLevel: flags.logLevel,
    logFormat: "json",
  };
}

async function createDemoFiles(dataDir: string): Promise<DemoFiles> {
  await makeDirectory(dataDir);
  const [tokenFile, headerFile] = [join(dataDir, "token"), join(dataDir, "header")];
  return { ...(await createSecretFiles(dataDir)), tokenFile, headerFile };
}

async function writeToken(endpoints: readonly string[], files: DemoFiles): Promise<void> {
  const token = await createAdminToken(
    endpoints.map((endpoint) => clientFor([endpoint], files)),
    "demo",
  );
  await saveText(files.tokenFile, `${token}\n`);
  await saveText(files.headerFile, `Authorization: Bearer ${token}\n`);
}
