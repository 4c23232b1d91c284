/**
 * Calls `expire` after `limitMs` of waiting for the other end of a socket, and returns the function that cancels that.
 * After a pause of this process, timers run before the bytes that have come meanwhile are read. So it lets that
 * reading go first. The timer keeps no process alive.
 */
export function peerTimeout(limitMs: number, expire: () => void): () => void {
  let immediate: NodeJS.Immediate | undefined;
  const timer = setTimeout(() => {
    immediate = setImmediate(expire);
  }, limitMs).unref();
  return () => {
    clearTimeout(timer);
    clearImmediate(immediate);
  };
}
