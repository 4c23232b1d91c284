/**
 * Loaded into the process of a node before the node itself (`node --import`). It imitates faults of
 * the machine that a test could otherwise cause only as root. See machine-faults.ts.
 */
import type { Socket as UdpSocket } from "node:dgram";
import { subscribe } from "node:diagnostics_channel";
import { existsSync, readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { isMainThread } from "node:worker_threads";
import {
  delayArrivals,
  delayDepartures,
  delayWrites,
  hangSyncs,
  imposeLags,
  limitDelays,
} from "./delay-hooks.ts";
import type { Lags, MachineFaults } from "./machine-faults.ts";

let faults: MachineFaults & Lags = {};
const peerSockets = new Set<Socket>();

function flag(name: string): string {
  return process.argv[process.argv.indexOf(name) + 1] ?? "";
}

function readDelays(): void {
  const path = `${flag("--data-dir")}.delays`;
  if (existsSync(path)) limitDelays(Number(readFileSync(path, "utf8")));
}

function cutIfWanted(): void {
  if (faults.isCutOff === true) for (const socket of peerSockets) socket.destroy(new Error("cut"));
}

function track(socket: Socket): void {
  peerSockets.add(socket);
  delayArrivals(socket);
  // Connecting resets `write`.
  process.nextTick(delayDepartures, socket);
  socket.on("error", () => {}).on("close", () => peerSockets.delete(socket));
  // The socket is announced before it connects, and connecting would revive it.
  process.nextTick(cutIfWanted);
}

if (isMainThread) {
  readDelays();
  await hangSyncs();
  const realNow = Date.now;
  Date.now = () => realNow() + (faults.clockOffsetMs ?? 0);
  // A member connects to nobody but its peers.
  subscribe("net.client.socket", (message) => track((message as { socket: Socket }).socket));
  subscribe("net.server.socket", (message) => {
    const { socket } = message as { socket: Socket };
    if (flag("--rpc-addr").endsWith(`:${socket.localPort}`)) track(socket);
  });
  subscribe("udp.socket", (message) => {
    const { socket } = message as { socket: UdpSocket };
    const { emit, send } = socket;
    socket.emit = (...given: unknown[]) =>
      (faults.dropsDatagrams && given[0] === "message") || Reflect.apply(emit, socket, given);
    socket.send = (datagram: unknown, ...rest: unknown[]) =>
      Reflect.apply(send, socket, [faults.dropsDatagrams ? "" : datagram, ...rest]);
  });
  process.on("SIGURG", () => {
    const text = readFileSync(`${flag("--data-dir")}.faults`, "utf8");
    faults = JSON.parse(text) as typeof faults;
    imposeLags(faults);
    readDelays();
    cutIfWanted();
    console.log(`faults: ${text}`);
  });
} else delayWrites();
