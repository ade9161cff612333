// Enforces a minimum rate for request bodies, because an idle timeout does not stop clients that send a byte now and then.
// Checked by the connection clock, not for each chunk, and only while the proxy is waiting for the client.

export interface PaceLimits {
  /** Bytes per second; 0 disables the check. */
  readonly minBodyRate: number;
  /** Length of the measured window in milliseconds. */
  readonly rateWindow: number;
}

export class BodyPace {
  private since: number;
  private from: number;

  constructor(now: number, bytes: number) {
    this.since = now;
    this.from = bytes;
  }

  /** `bytes`: size of the received body so far. */
  tooSlow(now: number, bytes: number, { minBodyRate, rateWindow }: PaceLimits): boolean {
    if (minBodyRate === 0 || now - this.since < rateWindow) return false;
    if ((bytes - this.from) * 1000 < minBodyRate * (now - this.since)) return true;
    this.since = now;
    this.from = bytes;
    return false;
  }
}
