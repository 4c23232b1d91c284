/**
 * Time for tests whose clients and servers share one process and use real sockets, so that nobody can
 * tell when to advance a mocked clock. Steady time passes like real time while the process waits, but a
 * turn of the event loop counts for at most 3 ms. So a timeout of 300 ms leaves the work 100 turns,
 * however slow the machine is, and still ends a wait for something that never comes.
 *
 * It governs `performance.now`, `Date` and the global `setTimeout` and `setInterval`. Other processes
 * and threads, `node:timers/promises`, the timeouts of sockets, and OpenSSL keep real time.
 */
import type { TestContext } from "node:test";
import * as timers from "node:timers";
import { SteadyClock } from "./steady-clock.ts";

const TURN_MS_MAX = 3;
/** How often a timer looks at the clock during its delay. It can be late by one such share. */
const LOOKS = 32;

const REAL = { Date, setInterval: timers.setInterval, setTimeout: timers.setTimeout };
const realNowMs = performance.now.bind(performance);
const realDateMs = Date.now;

let users = 0;
let clock: SteadyClock | undefined;

/**
 * Time is steady until the result is disposed of, or until the end of `t`. Uses may overlap. After the
 * last one, the clocks jump ahead to real time.
 */
export function steadyTime(t?: TestContext): Disposable {
  if (users++ === 0) install();
  let isEnded = false;
  const end = (): void => {
    if (!isEnded && --users === 0) uninstall();
    isEnded = true;
  };
  t?.after(end);
  return { [Symbol.dispose]: end };
}

function install(): void {
  clock = new SteadyClock(TURN_MS_MAX);
  performance.now = nowMs;
  REAL.Date.now = () => realDateMs() - Math.floor(clock?.behindMs() ?? 0);
  Object.assign(globalThis, {
    Date: new Proxy(REAL.Date, {
      construct: (date, args, target) =>
        Reflect.construct(date, args.length > 0 ? args : [date.now()], target),
    }),
    setInterval: steady(REAL.setInterval),
    setTimeout: steady(REAL.setTimeout),
  });
}

function uninstall(): void {
  clock?.[Symbol.dispose]();
  clock = undefined;
  Reflect.deleteProperty(performance, "now");
  REAL.Date.now = realDateMs;
  Object.assign(globalThis, REAL);
}

function nowMs(): number {
  return clock?.nowMs() ?? realNowMs();
}

type StartTimer = (
  run: (...args: unknown[]) => void,
  delayMs?: number,
  ...args: unknown[]
) => NodeJS.Timeout;

/** The timers are Node's own, so that they can be cleared, and go on when time is real again. */
function steady(start: StartTimer): StartTimer {
  return (run, delayMs = 0, ...args) => {
    if (users === 0 || !(delayMs > TURN_MS_MAX)) return start(run, delayMs, ...args);
    let dueMs = nowMs() + delayMs;
    const look = (): void => {
      if (nowMs() < dueMs) {
        lookAgain();
        return;
      }
      dueMs = nowMs() + delayMs;
      run.apply(timer, args);
    };
    const timer = start(look, Math.ceil(delayMs / LOOKS));
    const lookAgain = timer.refresh.bind(timer);
    timer.refresh = () => {
      dueMs = nowMs() + delayMs;
      return lookAgain();
    };
    return timer;
  };
}
