// Enforces a minimum rate for request bodies, because an idle timeout does not stop clients that send a byte now and then.
// Checked by the connection clock, not for each chunk, and only while the proxy is waiting for the client. Bytes above
// the rate are credited to later windows, so that a phone may lose its network for a while in the middle of an upload.

export interface PaceLimits {
  /** Bytes per second; 0 disables the check. */
  readonly minBodyRate: number;
  /** Length of the measured window in milliseconds. */
  readonly rateWindow: number;
  /** The credit lasts for at most this many milliseconds, however much the client has sent. */
  readonly bodyTimeout: number;
}

export class BodyPace {
  private since: number;
  private from: number;
  /** Bytes that the client has sent beyond the minimum rate. */
  private credit: number;

  /** `bytes` is the size of the body that has been received so far. */
  constructor(now: number, bytes: number) {
    this.since = now;
    this.from = bytes;
    this.credit = bytes;
  }

  tooSlow(now: number, bytes: number, { minBodyRate, rateWindow, bodyTimeout }: PaceLimits): boolean {
    if (minBodyRate === 0 || now - this.since < rateWindow) return false;
    const bytesPerMs = minBodyRate / 1000;
    const credit = Math.min(this.credit, bytesPerMs * bodyTimeout);
    this.credit = credit + bytes - this.from - bytesPerMs * (now - this.since);
    this.since = now;
    this.from = bytes;
    return this.credit < 0;
  }
}
