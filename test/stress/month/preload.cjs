// Preloaded into every thread of the gateway during an ordinary month, after test/support/clocks.cjs. It sets the clocks of
// the process as processes.ts orders, and records the thread's heap. The clock file of clocks.cjs would be too slow under
// load, because it is read for every `Date.now()`.

const { appendFileSync, existsSync, readFileSync } = require('node:fs');
const { getHeapCodeStatistics, getHeapStatistics, writeHeapSnapshot } = require('node:v8');
const { threadId } = require('node:worker_threads');

/** The start of the paths of this process's files. */
const files = process.env['TEST_MONTH_FILES'];
const trueTime = Date.now;
const monotonic = performance.now.bind(performance);
const bigint = process.hrtime.bigint.bind(process.hrtime);

let step = { at: 0, before: { wall: 0, monotonic: 0 }, after: { wall: 0, monotonic: 0 } };
let readAt = 0;

/** A step is announced a second ahead, so that all threads take it at the same moment. */
function offsets() {
  const now = trueTime();
  if (now - readAt > 500) {
    readAt = now;
    step = JSON.parse(readFileSync(`${files}.clock`, 'utf8'));
  }
  return now < step.at ? step.before : step.after;
}

Date.now = () => trueTime() + offsets().wall;
performance.now = () => monotonic() + offsets().monotonic;
process.hrtime.bigint = () => bigint() + BigInt(offsets().monotonic * 1e6);

const mebibytes = (bytes) => (bytes / 2 ** 20).toFixed(2);
// The product also exposes the collector for a moment, so the function's presence does not say whether to collect.
const collect = process.env['NODE_OPTIONS']?.includes('--expose-gc') ? globalThis.gc : undefined;

if (collect !== undefined) {
  setInterval(() => {
    collect();
    // Code that runs once per change takes thousands of changes to reach V8's compilers, so its size keeps rising.
    const { code_and_metadata_size: compiled, bytecode_and_metadata_size: bytecode } = getHeapCodeStatistics();
    const sizes = [getHeapStatistics().used_heap_size - compiled - bytecode, compiled + bytecode];
    appendFileSync(`${files}.live.csv`, `${[new Date().toISOString(), threadId, ...sizes.map(mebibytes)].join()}\n`);
  }, 20_000).unref();
}

const sampler = setInterval(() => {
  const heap = getHeapStatistics();
  const sizes = [heap.used_heap_size, heap.total_physical_size, heap.external_memory];
  const row = [new Date().toISOString(), threadId, ...sizes.map(mebibytes)];
  appendFileSync(`${files}.heap.csv`, `${row.join()}\n`);
  if (!existsSync(`${files}.snapshots`)) return;
  clearInterval(sampler);
  appendFileSync(`${files}.snapshots`, `${writeHeapSnapshot(`${files}.thread-${threadId}.heapsnapshot`)}\n`);
}, 5000).unref();
