/** What `caucus service` prints. Names, tags and output are users' text, so all of it is made printable. */
import {
  apiJson,
  formatAddress,
  parseAddress,
  printable,
  terminalText,
  whyUnserved,
} from "@caucus/base";
import { type CommandContext, jsonText, tableText, warn } from "@caucus/cli-base";
import type { ServiceEvent, ServiceInstance } from "@caucus/client";

const NOTE_CHARACTERS_MAX = 120;
const THE_NODE = "(the node)";

/** Like `apiJson`, but the keys of `meta` are the user's, and stay as they are. */
export function serviceJson(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(serviceJson);
  if (typeof value !== "object" || value === null) return value ?? null;
  const fields = Object.entries(value).map(([name, field]) => {
    const [key] = Object.keys(apiJson({ [name]: 0 }) as object);
    return [key, name === "meta" ? field : serviceJson(field)];
  });
  return Object.fromEntries(fields);
}

export function show(
  { stdout }: CommandContext,
  { json }: { readonly json: boolean },
  result: object,
  text: string,
): void {
  stdout.write(json ? jsonText(serviceJson(result)) : `${terminalText(text)}\n`);
}

export function instancesText(instances: readonly ServiceInstance[]): string {
  const rows = instances.map((each) => [
    ...[each.node, each.id, placeOf(each), each.status, `${each.weight}`],
    ...[each.tags.join(), noteOn(each)],
  ]);
  return tableText([["NODE", "ID", "ADDRESS", "STATUS", "WEIGHT", "TAGS", "NOTE"], ...rows]);
}

export function instanceLine(instance: ServiceInstance, status: string = instance.status): string {
  const { id, node, service } = instance;
  const note = status === instance.status ? noteOn(instance) : "";
  return printable(
    [service, `${node}/${id}`, placeOf(instance), status, note].join("  ").trimEnd(),
  );
}

export function historyText(events: readonly ServiceEvent[]): string {
  const rows = events.map(({ atMs, id, node, reason, type }) => [
    timeOf(atMs),
    ...[node, id ?? THE_NODE, type, reason],
  ]);
  return tableText([["TIME", "NODE", "ID", "EVENT", "REASON"], ...rows]);
}

/** Undefined if there are no checks. Those of a node are listed once. */
export function checksText(instances: readonly ServiceInstance[]): string | undefined {
  const rows = instances.flatMap(({ checks = [], id, node, nodeDown }, at) =>
    checks
      .filter(({ ofNode }) => !ofNode || instances[at - 1]?.node !== node)
      .map(({ id: check, ofNode, sinceMs, status }) => {
        return [
          node,
          ofNode ? THE_NODE : id,
          check,
          nodeDown ? `was ${status}` : status,
          timeOf(sinceMs),
        ];
      }),
  );
  return rows.length === 0
    ? undefined
    : tableText([["NODE", "ID", "CHECK", "STATUS", "SINCE"], ...rows]);
}

function timeOf(atMs = 0): string {
  return atMs === 0 ? "-" : new Date(atMs).toISOString();
}

function placeOf({ address, port }: ServiceInstance): string {
  const place = formatAddress({ host: address, port });
  // Any other address than a host, such as a URL, is shown as it was given.
  return port === 0 ? address : parseAddress(place) ? place : `${address}, port ${port}`;
}

/** Why it does not pass. */
function noteOn({ checks = [], maintenance, nodeDown, nodeMaintenance }: ServiceInstance): string {
  const because = (what: string, why: string | undefined): string[] =>
    why === undefined ? [] : [why === "" ? what : `${what}: ${why}`];
  const notes = [
    ...(nodeDown ? ["its node is down"] : []),
    ...because("maintenance", maintenance),
    ...because("maintenance of its node", nodeMaintenance),
    ...checks.flatMap(({ name, output, status }) =>
      because(name, status === "passing" ? undefined : output),
    ),
  ];
  return shortened(notes.join("; "));
}

function shortened(text: string): string {
  const characters = [...text];
  if (characters.length <= NOTE_CHARACTERS_MAX) return text;
  return `${characters.slice(0, NOTE_CHARACTERS_MAX - 1).join("")}…`;
}

export function warnIfUnserved(
  context: CommandContext,
  { address, id }: Pick<ServiceInstance, "address" | "id">,
): void {
  const why = whyUnserved(id, address);
  if (why !== undefined) warn(context, why);
}
