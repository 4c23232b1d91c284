/** What a unary call costs a server that does nothing else: with grpc-js, `node:http2` and our own frames. */
import { fileURLToPath } from "node:url";
import { freePorts } from "@caucus/base/testing";
import { startProgram } from "@caucus/cli/testing";
import { runGrpcLoad } from "./grpc-load.ts";
import { medianOf } from "./median.ts";
import { processorMs } from "./process-usage.ts";

const SERVER = fileURLToPath(new URL("./grpc-layers-process.js", import.meta.url));
const ROUNDS = 7;

export async function benchGrpcLayers(): Promise<void> {
  const ports = await freePorts(3);
  await using library = startProgram(process.execPath, [SERVER, "grpc-js", `${ports[0]}`]);
  await using bare = startProgram(process.execPath, [SERVER, "node:http2", `${ports[1]}`]);
  await using own = startProgram(process.execPath, [SERVER, "caucus", `${ports[2]}`]);
  const servers = [library, bare, own].map((server) => ({ server, micros: [] as number[] }));
  const request = Buffer.alloc(100);
  for (let round = 0; round < ROUNDS; round++) {
    for (const [place, { micros, server }] of servers.entries()) {
      await server.saw(/listening/);
      let beforeMs = 0;
      const { answers } = await runGrpcLoad({
        targets: [{ host: "127.0.0.1", port: ports[place] as number }],
        ...{ connections: 64, warmUpMs: 500, durationMs: 1_500, path: "/bench/Echo" },
        began: () => {
          beforeMs = processorMs(server.pid);
        },
        request: () => request,
      });
      micros.push((1_000 * (processorMs(server.pid) - beforeMs)) / answers);
    }
  }
  for (const { micros, server } of servers) {
    console.log(`- ${server.child.spawnargs[2]}: ${medianOf(micros).toFixed(0)} µs for a call`);
  }
}
