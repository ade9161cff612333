// Steers how V8's heaps grow and shrink. The flags belong to the process, so the main thread sets them for all threads.
// docs/internals/decisions/0016-speed.md lists every flag with its reason.

import { setFlagsFromString } from 'node:v8';

/**
 * V8 allocates a literal in the old generation once it has seen objects of that literal live long. V8 learns this from
 * parsing units, which shares code with the request path. With this pretenuring, a quarter of all bytes survived a young
 * collection; without it, under 1% do, and a request takes 15% less CPU.
 */
export function keepRequestsYoung(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
}

/**
 * Between requests, most hidden classes of the request path have no object. By default V8 drops such a class after two
 * full collections, and with the class all code that was compiled for it.
 */
export function keepCompiledCode(): void {
  setFlagsFromString('--retain-maps-for-n-gc=1000');
}

/**
 * Threads that start before disposal never have a memory reducer. The reducer collects in pauses of a few seconds, and
 * discards compiled code despite keepCompiledCode(). Such threads must call shrinkThreadAtRest() instead.
 */
export const withoutMemoryReducer = heldFlag('--no-memory-reducer', '--memory-reducer');

/**
 * Until disposal, the young generations of all threads keep their size. V8 doubles one whenever many objects survive, as
 * they do while code or units load.
 */
export const holdYoungGeneration = heldFlag('--semi-space-growth-factor=1', '--semi-space-growth-factor=2');

/** Returns a function that sets the flag until the last of that function's results is disposed. */
function heldFlag(held: string, usual: string): () => DisposableStack {
  let holds = 0;
  return () => {
    if (holds++ === 0) setFlagsFromString(held);
    const hold = new DisposableStack();
    hold.defer(() => {
      if (--holds === 0) setFlagsFromString(usual);
    });
    return hold;
  };
}

/**
 * How much a thread's old generation may grow before it is collected. By default V8 allows four times the live size:
 * one-second connections to ten thousand upstreams left 70 MB of garbage next to 80 MB in use. Collections stay rare,
 * since request objects die young.
 */
export const growthPercent = 40;

/**
 * Sets how much each thread's old generation may grow after its next full collection. Any thread may call this function,
 * because threads can safely set a numeric flag of V8 at the same time.
 */
export function setHeapGrowth(percent: number): void {
  setFlagsFromString(`--heap-growing-percent=${percent}`);
}

export function keepHeapsSmall(): void {
  scavengeAlone();
  setHeapGrowth(growthPercent);
  collectWhenCalm();
}

/** Helper threads spend more CPU on waiting for each other than they save in a young collection. */
function scavengeAlone(): void {
  setFlagsFromString('--no-parallel-scavenge');
}

/**
 * Lowers the operator's peak of memory. So much survives its initial compile that V8 would grow both generations as far
 * as it can, and allocate temporary objects in the old one. Returns a function that lets the young generation grow
 * again. The old one stays limited, because steady changes would fill it with three times its live size in garbage.
 */
export function limitOperatorHeap(): () => void {
  scavengeAlone();
  keepRequestsYoung();
  setHeapGrowth(growthPercent);
  const young = holdYoungGeneration();
  return () => young[Symbol.dispose]();
}

/** For the threads of functions. The size of a heap only reflects a function's usage if little of the heap is garbage. */
export function keepHeapsMeasurable(): void {
  setHeapGrowth(growthPercent);
  setFlagsFromString('--initial-old-space-size=16');
}

/** How long V8's memory reducer waits after a busy period. The default is half a minute. */
const calmMs = 2000;
/** Versions of Node before 26 warn about the flags for such delays. */
const knowsDelays = Number.parseInt(process.versions.node, 10) >= 26;

/**
 * A proxy calls this before it loads its code, because loading already schedules the memory reducer. Half a minute later
 * the proxy may be in a rush, and under a CPU quota the main thread's collection then stops the data threads too.
 */
export function collectWhenCalm(): void {
  if (!knowsDelays) return;
  setFlagsFromString(`--gc-memory-reducer-start-delay-ms=${calmMs}`);
  setFlagsFromString(`--memory-reducer-delay-ms=${calmMs}`);
}
