/** Asks DNS over UDP. It reads no more of an answer than it must. */
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";

const HOST = "127.0.0.1";
const TYPES = { A: 1, SRV: 33 } as const;
const CODES = ["NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED"];

type RecordType = keyof typeof TYPES;

export interface DnsAnswer {
  /** Or `silence`. */
  readonly code: string;
  readonly records: number;
}

export function queryFor(service: string, type: RecordType): Buffer {
  const labels = [service, "service", "consul", ""].flatMap((label) => [
    ...[label.length, ...Buffer.from(label)],
  ]);
  return Buffer.from([0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, ...labels, 0, TYPES[type], 0, 1]);
}

async function connectTo(port: number): Promise<Socket> {
  const socket = createSocket("udp4").on("error", () => {});
  socket.bind(0, HOST).connect(port, HOST);
  await once(socket, "connect");
  return socket;
}

export async function askDns(port: number, service: string, limitMs: number): Promise<DnsAnswer> {
  const socket = await connectTo(port);
  try {
    socket.send(queryFor(service, "A"));
    const signal = AbortSignal.timeout(Math.ceil(limitMs));
    const [bytes] = (await once(socket, "message", { signal })) as [Buffer];
    return {
      code: CODES[bytes.readUInt8(3) & 0x0f] ?? "another code",
      records: bytes.readUInt16BE(6),
    };
  } catch {
    return { code: "silence", records: 0 };
  } finally {
    socket.close();
  }
}
