// Steers how V8's heaps grow and shrink. The flags belong to the process, so the main thread sets them for all threads.
// docs/internals/decisions/0017-steering-v8.md lists every flag with its measured gain.
//
// Optional, except for keepHeapsMeasurable(): without the flags, collections stall requests for longer, heaps grow larger,
// and pauses in the traffic discard compiled code.
// Relies on flags of V8. V8 prints an error for a flag that it does not know, and otherwise ignores that flag.

import { setFlagsFromString } from 'node:v8';
import { optional } from './optional.ts';

const setOptionalFlag = optional(setFlagsFromString);

/**
 * Keeps the garbage collectors of all threads off V8's helper threads. Where a proxy has no idle cores, four helpers take
 * the CPU from a data thread for tens of milliseconds in each full collection. A thread that collects alone does so in
 * short steps between requests.
 *
 * `--single-threaded-gc` only works on the command line, and setting the flags that it implies crashes a running process.
 * V8's efficiency mode has the same effect on all work but sweeping, and is made to be switched at any time.
 */
export function collectWithoutHelpers(isOn: boolean): void {
  // The efficiency mode would also delay the top-tier compiler, and would still use helpers in the final pause.
  setOptionalFlag('--efficiency-mode-delay-turbofan-multiply=0');
  setOptionalFlag('--no-parallel-pause-for-gc-in-background');
  setOptionalFlag(isOn ? '--efficiency-mode' : '--no-efficiency-mode');
  setOptionalFlag(isOn ? '--no-concurrent-sweeping' : '--concurrent-sweeping');
}

/**
 * Collects the young generations of all threads when 40 % of their room is in use, instead of V8's 80 %. Each pause is
 * then a third shorter, and the room that stays untouched takes no memory.
 */
export function collectYoungEarly(isOn: boolean): void {
  setOptionalFlag(`--minor-gc-task-trigger=${isOn ? 40 : 80}`);
}

/**
 * Between requests, most hidden classes of the request path have no object. By default V8 drops such a class after two
 * full collections, and with the class all code that was compiled for it.
 */
export function keepCompiledCode(): void {
  setOptionalFlag('--retain-maps-for-n-gc=1000');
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
    if (holds++ === 0) setOptionalFlag(held);
    const hold = new DisposableStack();
    hold.defer(() => {
      if (--holds === 0) setOptionalFlag(usual);
    });
    return hold;
  };
}

/**
 * Collects a thread's old generation once it has grown by 40 %. By default V8 allows four times the live size.
 * Collections stay rare, since request objects die young.
 */
const limitedGrowth = '--heap-growing-percent=40';

export function keepHeapsSmall(): void {
  setOptionalFlag(limitedGrowth);
  collectWhenCalm();
}

/**
 * Lowers the operator's peak of memory. So much survives its initial compile that V8 would grow both generations as far
 * as it can. The old one gets half its usual room, because a collection at the end of that compile would otherwise
 * leave room for all garbage of the first push.
 *
 * Returns a function that ends these limits. The old generation then keeps `limitedGrowth`, because steady changes would
 * fill it with three times its live size in garbage.
 */
export function limitOperatorHeap(): () => void {
  setOptionalFlag('--heap-growing-percent=20');
  const young = holdYoungGeneration();
  return () => {
    setOptionalFlag(limitedGrowth);
    young[Symbol.dispose]();
  };
}

/** For the threads of functions. The size of a heap only reflects a function's usage if little of the heap is garbage. */
export function keepHeapsMeasurable(): void {
  setFlagsFromString(limitedGrowth);
  setFlagsFromString('--initial-old-space-size=16');
}

/** How long V8's memory reducer waits after a busy period. The default is half a minute. */
const calmMs = 2000;

/**
 * `easegress proxy` calls this function before it loads its code, because loading already schedules the memory reducer.
 * By default the reducer runs half a minute later. The proxy may then be in a rush, and under a CPU quota the main
 * thread's collection stops the data threads too.
 */
export function collectWhenCalm(): void {
  setOptionalFlag(`--gc-memory-reducer-start-delay-ms=${calmMs}`);
  setOptionalFlag(`--memory-reducer-delay-ms=${calmMs}`);
}
