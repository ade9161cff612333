// Preloaded into the gateway whose instructions are counted. Valgrind slows the gateway so much that it would queue
// requests as in an overload, and would spread the work of its timers over few requests. Both depend on the machine.
// So after SIGUSR2, the clocks advance by a fixed step at each reading, and the callbacks of timers no longer run.

/** With this step, a request takes roughly as long as without valgrind. */
const stepMs = 0.01;
/** A shorter timer may be part of a request, and still runs. */
const shortestDroppedMs = 10;

let isCounting = false;

for (const name of ['setTimeout', 'setInterval']) {
  const start = globalThis[name];
  globalThis[name] = (callback, ms, ...args) =>
    start(() => (isCounting && ms >= shortestDroppedMs ? undefined : callback(...args)), ms);
}

process.once('SIGUSR2', () => {
  isCounting = true;
  const clock = { now: performance.now() };
  const wallOffset = Date.now() - clock.now;
  performance.now = () => (clock.now += stepMs);
  Date.now = () => Math.floor(wallOffset + clock.now);
});
