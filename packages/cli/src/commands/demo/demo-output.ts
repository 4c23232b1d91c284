/** The output of the demo: its own lines, and the log lines of its nodes. */
import { shellWord } from "@caucus/base";
import type { Environment } from "@caucus/cli-base";
import { createLinePrinter, type TextSink, wantsColour } from "@caucus/cli-base/logger";
import { HOST } from "./demo-ports.ts";

/** ANSI colours of the prefixes, one per node, then the demo's own. */
const PREFIX_COLOURS = [36, 35, 33] as const;
const OWN_COLOUR = 32;
/** How a log line of the level info begins. */
const INFO = '{"level":30,';
/** A start that logs more is in trouble, so further lines are shown. */
const HELD_MAX = 200;
/** A log line of the level warn: its time, and all that follows. */
const WARNING = /^\{"level":40,"time":"([^"]+)",(.*)/;
/** A warning that another node gives this much later is news, and is shown. */
const SAME_WARNING_MS = 60_000;
/** So many of the latest warnings are remembered. */
const WARNINGS_MAX = 200;

/** What `--secure` adds: a secret, and the files with which the user gets in. */
export interface DemoFiles {
  readonly secretFile: string;
  readonly caFile: string;
  readonly tokenFile: string;
  /** For `curl -H @FILE`, which keeps the token out of the list of processes. */
  readonly headerFile: string;
}

export interface DemoOutput {
  /** A line of one node, prefixed with its name. */
  nodeLine(label: number, line: string): void;
  /** From now on, no line is held back. Those that were held back are shown only after a failure. */
  endStart(hasFailed: boolean): void;
  /** A line of the demo itself. */
  say(text: string): void;
}

/**
 * With `isQuiet`, lines of the level info are held back until `endStart`, and a warning that several
 * nodes give is shown only for the first of them.
 */
export function createDemoOutput(
  sink: TextSink,
  noColour: string | undefined,
  isQuiet: boolean,
): DemoOutput {
  const colour = wantsColour(sink, noColour);
  const paint = (text: string, code: number): string =>
    colour ? `\u001b[${code}m${text}\u001b[0m` : text;
  const print = createLinePrinter(colour);
  let held: string[] | undefined = isQuiet ? [] : undefined;
  const isRepeated = watchForRepeats();
  return {
    nodeLine(label, line): void {
      if (isQuiet && isRepeated(label, line)) return;
      const code = PREFIX_COLOURS[(label - 1) % PREFIX_COLOURS.length] ?? OWN_COLOUR;
      const text = `${paint(`n${label} |`, code)} ${print(line).trimEnd()}\n`;
      if (held !== undefined && held.length < HELD_MAX && line.startsWith(INFO)) held.push(text);
      else sink.write(text);
    },
    endStart(hasFailed): void {
      if (hasFailed && held !== undefined) sink.write(held.join(""));
      held = undefined;
    },
    say(text): void {
      for (const line of text.split("\n")) sink.write(`${paint("demo |", OWN_COLOUR)} ${line}\n`);
    },
  };
}

/** The function that is returned says whether a line is a warning that another node has just given. */
function watchForRepeats(): (label: number, line: string) => boolean {
  const shown = new Map<string, { readonly label: number; readonly timeMs: number }>();
  return (label, line) => {
    const [, time = "", warning] = WARNING.exec(line) ?? [];
    if (warning === undefined) return false;
    const timeMs = Date.parse(time);
    const last = shown.get(warning);
    if (last !== undefined && last.label !== label && timeMs - last.timeMs < SAME_WARNING_MS)
      return true;
    shown.delete(warning);
    shown.set(warning, { label, timeMs });
    const [oldest = ""] = shown.keys();
    if (shown.size > WARNINGS_MAX) shown.delete(oldest);
    return false;
  };
}

export interface DemoNodeView {
  readonly label: number;
  readonly endpoint: string;
  /** `host:port` of the etcd API. */
  readonly etcd: string;
  readonly dnsPort: number | undefined;
  readonly pid: number | undefined;
}

/**
 * How the user runs `caucus`, judging by how the demo was started. Where Caucus is not installed, npx
 * would look for another package of that name in the registry.
 */
export function commandAsStarted(script: string, environment: Environment): string {
  if (environment["npm_command"] !== undefined) return "npx caucus";
  // The host of a download may have no `node` (tools/src/release/caucus.sh).
  const download = /^(.*)\/lib\/node_modules\/@caucus\/cli\/bin\/caucus\.js$/.exec(script);
  if (download !== null) return shellWord(`${download[1]}/bin/caucus`);
  return script.endsWith(".js") ? `node ${shellWord(script)}` : "caucus";
}

/** Commands to try. The lines have no prefix, so that they can be copied. */
export function welcomeText(
  nodes: readonly DemoNodeView[],
  dataDir: string,
  files: DemoFiles | undefined,
  caucus: string,
): string {
  const at = (index: number): string => `${nodes[index % nodes.length]?.endpoint}`;
  const curl =
    files === undefined
      ? "curl"
      : `curl --cacert ${shellWord(files.caFile)} -H @${shellWord(files.headerFile)}`;
  const json = "-H 'Content-Type: application/json'";
  return [
    "",
    "The cluster is ready:",
    "",
    ...nodes.map((node) => `  node ${node.label}   ${node.endpoint}   pid ${node.pid}`),
    "",
    `The dashboard: ${at(0)}/ui`,
    ...(files === undefined ? [] : [`It asks for the token in ${files.tokenFile}`]),
    "",
    "Write on one node, read on the others (the API in a browser: open a node's address):",
    "",
    `  ${curl} -X POST ${at(0)}/api/write ${json} -d '{"key":"hello","value":"world"}'`,
    `  ${curl} ${at(1)}/api/consistent_read/hello`,
    `  ${curl} ${at(2)}/api/read/hello`,
    `  ${curl} ${at(0)}/api/cluster`,
    "",
    "Clients of etcd see the same keys:",
    "",
    `  ${etcdctl(nodes, files)} get hello`,
    "",
    "Register a service on one node, and find it by DNS on another:",
    "",
    `  ${curl} -X PUT ${at(0)}/api/services/web/instances/web-1 ${json} -d '{"port":8080}'`,
    `  dig @${HOST} -p ${nodes[1]?.dnsPort} +short web.service.consul SRV`,
    "",
    ...(files === undefined ? [] : securityLines(at(0), files, caucus)),
    "See what happens when a node dies: kill -9 its pid, then write and read again.",
    "The demo then says how to start it again.",
    `Data: ${dataDir}`,
    "Ctrl+C stops all nodes.",
    "",
    "",
  ].join("\n");
}

function etcdctl(nodes: readonly DemoNodeView[], files: DemoFiles | undefined): string {
  const endpoints = nodes.map(({ etcd }) => (files === undefined ? etcd : `https://${etcd}`));
  const command = `etcdctl --endpoints ${endpoints.join(",")}`;
  if (files === undefined) return command;
  // A variable keeps the token out of the list of processes.
  return `ETCDCTL_USER="demo:$(cat ${shellWord(files.tokenFile)})" ${command} --cacert ${shellWord(files.caFile)}`;
}

function securityLines(
  endpoint: string,
  { caFile, secretFile, tokenFile }: DemoFiles,
  caucus: string,
): string[] {
  const ca = shellWord(caFile);
  return [
    "Without the token you get 401. With the secret you are root:",
    "",
    `  curl --cacert ${ca} ${endpoint}/api/read/hello`,
    `  ${caucus} kv get hello --endpoint ${endpoint} --ca-file ${ca} --token-file ${shellWord(tokenFile)}`,
    `  ${caucus} auth token list --endpoint ${endpoint} --secret-file ${shellWord(secretFile)}`,
    "",
  ];
}
