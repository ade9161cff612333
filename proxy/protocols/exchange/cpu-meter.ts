// Measures the time that a data thread spends on a request, so that a thread that is short of CPU knows what each host
// costs (proxy/listeners/overload/backlog.ts). Only requests that have waited in the backlog have an account.
//
// Code that continues a request in a later callback stores currentAccount(), and passes it to chargeTo() in that callback.
// The account is then charged until the next call of chargeTo(), or until the callback and its microtasks have ended.

export interface CpuAccount {
  charge(ms: number): void;
}

const meter = { account: null as CpuAccount | null, since: 0, willStop: false };
const resolved = Promise.resolve();

export function currentAccount(): CpuAccount | null {
  return meter.account;
}

export function chargeTo(account: CpuAccount | null): void {
  if (account !== meter.account) switchTo(account);
}

function switchTo(account: CpuAccount | null): void {
  const now = performance.now();
  meter.account?.charge(now - meter.since);
  meter.account = account;
  meter.since = now;
  if (meter.willStop) return;
  meter.willStop = true;
  void resolved.then(stopAfterMicrotasks);
}

/** A tick that a microtask schedules runs after all microtasks. */
function stopAfterMicrotasks(): void {
  process.nextTick(stop);
}

function stop(): void {
  chargeTo(null);
  meter.willStop = false;
}
