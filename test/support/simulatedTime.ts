import timers from "node:timers/promises";
import { syncBuiltinESMExports } from "node:module";

interface Timer {
  dueAt: number;
  readonly fire: () => void;
}

/**
 * Gives each test of the enclosing `describe` a clock that jumps to the next timer as soon as no promise has work left.
 * Waits and time limits end in their usual order, but take no real time, however busy the machine is.
 *
 * The clock does not wait for sockets, child processes, asynchronous file access or `setImmediate`, so use it only with
 * fakes that answer from memory.
 * It drives `setTimeout` (also that of `node:timers/promises`), `setInterval`, `performance.now` and `Date`.
 */
export function simulateTime(): void {
  let restore: () => void;
  beforeEach(() => void (restore = install()));
  afterEach(() => restore());
}

/**
 * Gives one piece of work such a clock. Timers that it leaves behind never fire.
 * @param startDate what `Date.now()` returns at first. The default is the real time.
 */
export function withSimulatedTime<T>(work: () => Promise<T>, startDate?: number): Promise<T> {
  const restore = install(startDate);
  return work().finally(restore);
}

function install(startDate = Date.now()): () => void {
  const pending = new Set<Timer>();
  // The clock starts at a whole number, because the difference of two fractions can be rounded below a duration.
  const startedAt = Math.ceil(performance.now());
  let elapsed = 0;
  let jump: NodeJS.Immediate | undefined;

  function schedule(timer: Timer): void {
    pending.add(timer);
    jump ??= setImmediate(fireNext);
  }

  function fireNext(): void {
    jump = undefined;
    if (pending.size === 0) return;
    const next = [...pending].reduce((first, one) => (one.dueAt < first.dueAt ? one : first));
    pending.delete(next);
    elapsed = next.dueAt;
    jump = setImmediate(fireNext);
    next.fire();
  }

  function start(callback: () => void, ms: number, repeats: boolean): Timer {
    const pause = Math.max(1, ms);
    const timer = {
      dueAt: elapsed + pause,
      fire() {
        timer.dueAt += pause;
        if (repeats) schedule(timer);
        callback();
      },
      unref: () => timer,
    };
    schedule(timer);
    return timer;
  }

  function delay(ms = 1, value?: unknown, { signal }: { signal?: AbortSignal } = {}): Promise<unknown> {
    return new Promise((resolve, reject) => {
      // Node's own function rejects with the usual AbortError.
      const abort = () => (pending.delete(timer), realDelay(0, value, { signal }).catch(reject));
      const timer = start(() => (signal?.removeEventListener("abort", onAbort), resolve(value)), ms, false);
      const onAbort = () => void abort();
      if (signal?.aborted === true) onAbort();
      else signal?.addEventListener("abort", onAbort, { once: true });
    });
  }

  const real = { setTimeout, setInterval, clearTimeout, clearInterval, Date };
  const realDelay = timers.setTimeout;
  const now = () => startDate + Math.floor(elapsed);
  const clear = (timer: Timer) => pending.delete(timer) || real.clearTimeout(timer as never);
  Object.assign(globalThis, {
    setTimeout: (callback: (...args: unknown[]) => void, ms = 1, ...args: unknown[]) =>
      start(() => callback(...args), ms, false),
    setInterval: (callback: () => void, ms = 1) => start(callback, ms, true),
    clearTimeout: clear,
    clearInterval: clear,
    Date: new Proxy(Date, {
      construct: (_, args: [number] | []) =>
        new real.Date(...(args.length === 0 ? ([now()] as const) : args)),
      get: (target, key) => (key === "now" ? now : (Reflect.get(target, key) as unknown)),
    }),
  });
  Object.assign(timers, { setTimeout: delay });
  syncBuiltinESMExports();
  performance.now = () => startedAt + elapsed;

  return () => {
    clearImmediate(jump);
    pending.clear();
    Object.assign(globalThis, real);
    Object.assign(timers, { setTimeout: realDelay });
    syncBuiltinESMExports();
    Reflect.deleteProperty(performance, "now");
  };
}
