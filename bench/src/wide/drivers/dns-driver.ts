import { createSocket } from "node:dgram";
import { once } from "node:events";
import { queryFor } from "../../registry/dns-client.ts";
import { type Driver, type Endpoint, HOST, type Later } from "./driver.ts";

/** DNS over UDP, with one query in flight. A whole resolver would cost more than the servers. */
export class DnsDriver implements Partial<Driver> {
  readonly #socket = createSocket("udp4");
  readonly #port: number;

  constructor({ dnsPort }: Endpoint) {
    this.#port = dnsPort;
    this.#socket.bind(0, HOST);
  }

  async resolve(service: string, type: "A" | "SRV"): Promise<Later<string[]>> {
    const query = queryFor(service, type);
    this.#socket.send(query, this.#port, HOST);
    const [answer] = (await once(this.#socket, "message")) as [Buffer];
    return () =>
      recordsIn(answer, query.length).map((data) =>
        type === "A" ? data.join(".") : `${data.readUInt16BE(4)}`,
      );
  }

  close(): void {
    this.#socket.close();
  }
}

/** The data of each record in the answer section, which begins at `start`. */
function recordsIn(answer: Buffer, start: number): Buffer[] {
  let at = start;
  return Array.from({ length: answer.readUInt16BE(6) }, () => {
    // A name is labels, and then a zero or a pointer of two bytes.
    while (answer.readUInt8(at) > 0 && answer.readUInt8(at) < 0xc0) at += 1 + answer.readUInt8(at);
    const data = at + (answer.readUInt8(at) === 0 ? 1 : 2) + 10;
    at = data + answer.readUInt16BE(data - 2);
    return answer.subarray(data, at);
  });
}
