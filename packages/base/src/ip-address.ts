/**
 * IP addresses as text and as octets in network order. The canonical text follows RFC 5952, with a
 * dotted tail for IPv4-mapped IPv6 addresses. Two addresses are equal exactly when their canonical
 * texts are. Pure, because the cores and browsers can't use `node:net`.
 */

/** The 4 or 16 octets of an IP address without a zone; undefined when `text` is not one. */
export function parseIp(text: string): readonly number[] | undefined {
  return parseIpv4(text) ?? parseIpv6(text);
}

/** The canonical text of 4 or 16 octets. */
export function formatIp(octets: ArrayLike<number>): string {
  if (octets.length === 4) return `${octets[0]}.${octets[1]}.${octets[2]}.${octets[3]}`;
  const groups: number[] = [];
  for (let at = 0; at < 16; at += 2) {
    groups.push((octets[at] as number) * 256 + (octets[at + 1] as number));
  }
  const isMapped = groups.slice(0, 5).every((group) => group === 0) && groups[5] === 0xffff;
  if (isMapped) return `::ffff:${octets[12]}.${octets[13]}.${octets[14]}.${octets[15]}`;
  const { start, length } = longestZeroRun(groups);
  const hex = groups.map((group) => group.toString(16));
  if (length < 2) return hex.join(":");
  return `${hex.slice(0, start).join(":")}::${hex.slice(start + length).join(":")}`;
}

function longestZeroRun(groups: readonly number[]): { start: number; length: number } {
  let best = { start: 0, length: 0 };
  let start = 0;
  for (const [at, group] of groups.entries()) {
    if (group !== 0) start = at + 1;
    else if (at + 1 - start > best.length) best = { start, length: at + 1 - start };
  }
  return best;
}

function parseIpv4(text: string): number[] | undefined {
  const parts = text.split(".");
  if (parts.length !== 4 || !parts.every((part) => /^(0|[1-9]\d{0,2})$/.test(part))) {
    return undefined;
  }
  const octets = parts.map(Number);
  return octets.every((octet) => octet <= 255) ? octets : undefined;
}

function parseIpv6(text: string): number[] | undefined {
  const halves = text.split("::");
  if (halves.length > 2) return undefined;
  const head = parseGroups(halves[0] as string, halves.length === 1);
  const tail = parseGroups(halves[1] ?? "", true);
  if (head === undefined || tail === undefined) return undefined;
  const missing = 16 - head.length - tail.length;
  if (halves.length === 1 ? missing !== 0 : missing < 2) return undefined;
  return [...head, ...new Array<number>(missing).fill(0), ...tail];
}

/**
 * Converts colon-separated hex groups to octets. If `isEnd`, the last group may be a dotted IPv4
 * address.
 */
function parseGroups(text: string, isEnd: boolean): number[] | undefined {
  if (text === "") return [];
  const octets: number[] = [];
  const groups = text.split(":");
  for (const [at, group] of groups.entries()) {
    if (/^[0-9a-f]{1,4}$/i.test(group)) {
      const value = Number.parseInt(group, 16);
      octets.push(value >> 8, value & 0xff);
      continue;
    }
    const dotted = isEnd && at === groups.length - 1 ? parseIpv4(group) : undefined;
    if (dotted === undefined) return undefined;
    octets.push(...dotted);
  }
  return octets;
}

/** Whether an IP address, as the system writes it, can be reached only from this machine. */
export function isLoopback(ip: string): boolean {
  return /^(::ffff:)?127\.|^::1$/.test(ip);
}
