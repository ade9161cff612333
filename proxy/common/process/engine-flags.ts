// V8 tuning applied before the data threads start, using V8's internal flags.
//
// V8 pretenures array and object literals that it has seen live long. It learns this from compiling objects and parsing
// units, which share code with the request path. Request header lists then land in the old generation and retain
// everything they refer to. With pretenuring, a quarter of all bytes survived a young collection; without it, under 1%
// do, and a request takes 15% less CPU.

import { setFlagsFromString } from 'node:v8';

export function keepRequestsYoung(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
}

/**
 * Replaces the getters of `performance` and `Buffer` with plain values. Node defines these globals as getters in order
 * to load them on demand. Each use then costs over 200 instructions, and a request reads the clock eleven times. Every
 * thread must call this function, because each thread has its own globals.
 */
export function resolveLazyGlobals(): void {
  for (const name of ['performance', 'Buffer'] as const)
    Object.defineProperty(globalThis, name, { value: globalThis[name], writable: true });
}

/**
 * How much a thread's old generation may grow before it is collected. By default V8 allows four times the live size:
 * one-second connections to ten thousand upstreams left 70 MB of garbage next to 80 MB in use. Collections stay rare,
 * since request objects die young.
 */
const growthPercent = 40;

/**
 * Delay before the incremental collection that V8 runs after a busy period with a collection; its default is half a
 * minute. After one request to each of ten thousand upstreams, a proxy then uses 250 MB instead of 300.
 */
const calmMs = 2000;
/** The V8 version of Node 26. Older versions warn about the flag. */
const knowsCalm = 14;

/** Helper threads spend more CPU on waiting for each other than they save in a young collection. */
export function scavengeAlone(): void {
  setFlagsFromString('--no-parallel-scavenge');
}

/**
 * Lowers the operator's peak of memory. So much survives its initial compile that V8 would grow both generations as far
 * as it can, and allocate temporary objects in the old one. Returns a function that restores the usual growth.
 */
export function limitOperatorHeap(): () => void {
  setFlagsFromString('--no-allocation-site-pretenuring');
  setFlagsFromString(`--heap-growing-percent=${growthPercent}`);
  const young = holdYoungGeneration();
  return () => {
    setFlagsFromString('--heap-growing-percent=0');
    young[Symbol.dispose]();
  };
}

let youngHolds = 0;

/**
 * Until the last hold is disposed, the young generations of all threads keep their size. V8 doubles one whenever many
 * objects survive, as they do while code or units load, and an idle thread never shrinks it again. Only the main thread
 * may call this function, because the flag belongs to the process and the count of holds to a thread.
 */
export function holdYoungGeneration(): DisposableStack {
  if (youngHolds++ === 0) setFlagsFromString('--semi-space-growth-factor=1');
  const hold = new DisposableStack();
  hold.defer(() => {
    if (--youngHolds === 0) setFlagsFromString('--semi-space-growth-factor=2');
  });
  return hold;
}

export function keepHeapsSmall(): void {
  scavengeAlone();
  setFlagsFromString(`--heap-growing-percent=${growthPercent}`);
  collectWhenCalm();
}

/**
 * A proxy calls this before it loads its code, because loading already schedules such a collection. Half a minute later
 * the proxy may be in a rush, and under a CPU quota the main thread's collection then stops the data threads too.
 */
export function collectWhenCalm(): void {
  if (Number.parseInt(process.versions.v8, 10) < knowsCalm) return;
  setFlagsFromString(`--gc-memory-reducer-start-delay-ms=${calmMs}`);
  setFlagsFromString(`--memory-reducer-delay-ms=${calmMs}`);
}

/** Until disposal, V8's mid-tier compiler takes functions after far fewer calls, so a short warm-up reaches them all. */
export function compileEagerly(): Disposable {
  const setCalls = (beforeCompiling: number, afterNewType: number): void => {
    setFlagsFromString(`--invocation-count-for-maglev=${beforeCompiling}`);
    setFlagsFromString(`--minimum-invocations-after-ic-update=${afterNewType}`);
  };
  setCalls(100, 100);
  // These are V8's defaults.
  return { [Symbol.dispose]: () => setCalls(400, 500) };
}

/**
 * Keeps a process that may never be busy in V8's interpreter. The compilers would otherwise optimise the module loader
 * and the schema constructors, which costs 9 MB of resident memory.
 */
export function suspendCompilers(): void {
  admitToCompilers('-*');
}

/** Unlike flags such as `--maglev`, these cannot enable a compiler that the user or platform has disabled. */
function admitToCompilers(functions: string): void {
  for (const compiler of ['sparkplug', 'maglev', 'turbo']) setFlagsFromString(`--${compiler}-filter=${functions}`);
}

/** V8 only optimises a function after several hundred calls, so waiting for these costs little. */
const warmUpCalls = 100;
/** In milliseconds: the CPU time per second that counts as idle, and how much excess may accumulate. */
const idleCpuMs = 20;
const warmUpCpuMs = 1000;

/** Resumes the compilers for good after the first calls, or after a second of other work, such as streams. */
export function compileWhenBusy(calls: () => number, resume = () => admitToCompilers('*'), cpuMs = usedCpuMs): void {
  let before = cpuMs();
  let busyMs = 0;
  const watch = setInterval(() => {
    const now = cpuMs();
    busyMs = Math.max(0, busyMs + now - before - idleCpuMs);
    before = now;
    if (calls() < warmUpCalls && busyMs < warmUpCpuMs) return;
    clearInterval(watch);
    resume();
  }, 1000).unref();
}

function usedCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/**
 * Turns V8's top-tier compiler, TurboFan, off or on again for all threads. Its helper threads can take half of a small CPU
 * quota for seconds, while the code of the mid-tier compiler is nearly as fast. Does nothing if the user has turned it off.
 */
export function pauseOptimizer(isPaused: boolean): void {
  const userFlags = `${process.execArgv.join(' ')} ${process.env['NODE_OPTIONS'] ?? ''}`;
  if (/--(jitless|lite[-_]mode|no[-_]?(opt|turbofan)|disable[-_]optimizing)/.test(userFlags)) return;
  // Without this flag, mid-tier code from the pause would not count its calls, and so would never be optimised further.
  if (isPaused) setFlagsFromString('--force-emit-interrupt-budget-checks');
  // Threads may call this at the same time, which is not safe for a flag with a text, such as `--turbo-filter`.
  setFlagsFromString(isPaused ? '--no-turbofan' : '--turbofan');
}
