// Preloaded into every process and thread that tests start (vitest.config.ts). The monotonic clocks begin a few seconds
// before 2^32 ms, as after 49.7 days of uptime, so that a time that is kept in 32 bits fails a test. This file is plain
// JavaScript, because stripping types would add to the memory that some tests measure.

const { readFileSync } = require('node:fs');
const { getEnvironmentData, setEnvironmentData } = require('node:worker_threads');

const startMs = 2 ** 32 - 3000;

const now = performance.now.bind(performance);
performance.now = () => now() + startMs;
Object.defineProperty(performance, 'timeOrigin', { value: performance.timeOrigin - startMs, configurable: true });

// Threads inherit the offset, because they compare these times through shared memory.
const bigint = process.hrtime.bigint.bind(process.hrtime);
const offset = BigInt(getEnvironmentData('hrtime offset') ?? BigInt(startMs) * 1_000_000n - bigint());
setEnvironmentData('hrtime offset', offset);
process.hrtime.bigint = () => bigint() + offset;

// A test sets the wall clock of a gateway by writing an offset in milliseconds into this file.
const errorFile = process.env['TEST_CLOCK_ERROR_FILE'];
if (errorFile !== undefined) {
  const wallNow = Date.now;
  Date.now = () => wallNow() + Number(readFileSync(errorFile, 'utf8'));
}
