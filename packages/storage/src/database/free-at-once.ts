/** Smaller buffers are collected with the objects of their requests. */
const BYTES_MIN = 8_192;

const { port1: closedPort } = new MessageChannel();
closedPort.close();

/**
 * Frees the memory of these views, which nothing else may use, by sending it to a closed port. The writer thread
 * makes so few objects that V8 would let 64 MB of its dead buffers pile up, where the guard can't reach them.
 */
export function freeAtOnce(views: readonly Uint8Array[]): void {
  const large = views.filter(({ length }) => length >= BYTES_MIN);
  const memories = large.map(({ buffer }) => buffer as ArrayBuffer);
  if (memories.length > 0) closedPort.postMessage(undefined, memories);
}
