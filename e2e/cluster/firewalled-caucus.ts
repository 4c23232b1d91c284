/**
 * The command `caucus` behind a firewall that lets it reach only its `--seed` or `--endpoint`. Any
 * other connection waits for ever, as one does whose packets are dropped. A real firewall would need root.
 */
import { Socket } from "node:net";

const given = process.argv.find((_, at) => /^--(seed|endpoint)$/.test(process.argv[at - 1] ?? ""));
// A starting node checks its own address with a connection to port 0.
const allowed = ["0", given?.split(":").at(-1)];
const { connect } = Socket.prototype;

Socket.prototype.connect = function (this: Socket, ...parameters: unknown[]): Socket {
  const [options] = parameters.flat();
  if (allowed.includes(String(Object(options).port)))
    return Reflect.apply(connect, this, parameters);
  return Object.assign(this, { connecting: true });
};

await import(new URL("../../bin/caucus.js", import.meta.url).href);
