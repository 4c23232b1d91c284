/**
 * Ctrl+C does not reach a node of `startNode`, so that its application can still use it to clean up. But
 * the node must not keep that application from exiting afterwards.
 */
const SIGNALS: readonly (string | symbol)[] = ["SIGINT", "SIGTERM"];
const waiting = new Set<() => void>();

/** Calls `interrupted` if the application gets a signal that it handles itself. Returns the function that ends this. */
export function onHandledSignal(interrupted: () => void): () => void {
  if (waiting.size === 0) process.on("newListener", listenSoon).on("removeListener", listenSoon);
  waiting.add(interrupted);
  listen();
  return () => {
    waiting.delete(interrupted);
    if (waiting.size === 0)
      process.off("newListener", listenSoon).off("removeListener", listenSoon);
    listen();
  };
}

function listenSoon(event: string | symbol): void {
  if (SIGNALS.includes(event)) queueMicrotask(listen);
}

/** Only beside a listener of the application: ours alone would keep the signal from ending the process. */
function listen(): void {
  for (const signal of SIGNALS as readonly NodeJS.Signals[]) {
    const isListening = process.listeners(signal).includes(tell);
    const isWanted = waiting.size > 0 && process.listenerCount(signal) > Number(isListening);
    // It is gone before the others run, because some of them exit only if they are the last listener.
    if (isWanted && !isListening) process.prependOnceListener(signal, tell);
    else if (!isWanted && isListening) process.off(signal, tell);
  }
}

function tell(): void {
  for (const interrupted of waiting) interrupted();
}
