/** Lets these processes run for 10 ms of every 100, as a quota would, until it is disposed of. */
export function starve(pids: readonly number[]): Disposable {
  let timer: NodeJS.Timeout;
  const signal = (name: "SIGSTOP" | "SIGCONT"): void => {
    for (const pid of pids) process.kill(pid, name);
    timer =
      name === "SIGSTOP" ? setTimeout(signal, 90, "SIGCONT") : setTimeout(signal, 10, "SIGSTOP");
  };
  signal("SIGSTOP");
  return {
    [Symbol.dispose]() {
      clearTimeout(timer);
      for (const pid of pids) process.kill(pid, "SIGCONT");
    },
  };
}
